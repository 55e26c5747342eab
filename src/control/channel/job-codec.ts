/** Checks requests against contract/job-schemas.ts. Both functions throw ControlError 'protocol'. */
import { type JobRequest } from './job-line';
import { decode, type Validator } from './validation';

/** Written by scripts/generate-control-validators.cjs. */
const validators = (): Record<'validateJobRequest' | 'validateSupervisorMessage', Validator<never>> =>
  require('../../../dist/job-validators.cjs');

/** A scrub outlasts an upgrade, and the command of an earlier release gives its requests no type. */
function withType(line: string): string {
  if (line === 'saved') return '{"type":"saved"}';
  return line.startsWith('{"') && !line.includes('"type":') ? `{"type":"scrub",${line.slice(1)}` : line;
}

export const decodeJobRequest = (line: string): JobRequest =>
  decode(withType(line), validators().validateJobRequest);

export const decodeSupervisorMessage = <Message>(text: string): Message =>
  decode(text, validators().validateSupervisorMessage);
