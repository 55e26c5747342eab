/** Checks requests against contract/job-schemas.ts. Both functions throw ControlError 'protocol'. */
import { type JobRequest } from './job-line';
import { decode, type Validator } from './validation';

/** Written by scripts/generate-control-validators.cjs. */
const validators = (): Record<'validateJobRequest' | 'validateSupervisorMessage', Validator<never>> =>
  require('../../dist/job-validators.cjs');

export const decodeJobRequest = (line: string): JobRequest => decode(line, validators().validateJobRequest);

export const decodeSupervisorMessage = <Message>(text: string): Message =>
  decode(text, validators().validateSupervisorMessage);
