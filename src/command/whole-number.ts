import { SetupError } from './setup-error';

export function wholeNumber(option: string, text: string, least: number, most: number): number {
  if (/^\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
  throw new SetupError(`${option} takes a number from ${least} to ${most}, not '${text}'`);
}
