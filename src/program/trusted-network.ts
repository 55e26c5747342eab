import { ControlError } from './control-error';

/** Whether this host is content with clear text. Throws ControlError. */
export function readIsTrusted({ UDRBD_ENCRYPT: text }: NodeJS.ProcessEnv): boolean {
  if (!text || text === 'yes' || text === 'no') return text === 'no';
  throw new ControlError('not-permitted', `UDRBD_ENCRYPT is '${text}': use yes or no`);
}
