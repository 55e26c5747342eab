/** JSON that is checked by a validator which ajv has compiled. */
import { ControlError } from '../program/control-error';

interface ValidationError {
  readonly instancePath: string;
  readonly message?: string;
}
export interface Validator<T> {
  (message: unknown): message is T;
  readonly errors?: readonly ValidationError[] | null;
}

/** Throws ControlError 'protocol'. */
export function decode<T>(line: string, validate: Validator<T>): T {
  let message: unknown;
  try {
    message = JSON.parse(line);
  } catch {
    throw new ControlError('protocol', 'a control message is not JSON');
  }
  if (validate(message)) return message;
  const [first] = validate.errors ?? [];
  const where = first?.instancePath ? ` at ${first.instancePath}` : '';
  throw new ControlError('protocol', `invalid control message${where}: ${first?.message ?? 'unknown form'}`);
}
