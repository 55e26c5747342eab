/** Whole lines to standard output (1) or error (2), whoever reads them and however slowly. */
import { writeOutput } from './write-output';

export const say = (fd: 1 | 2, text: string): void => writeOutput(fd, Buffer.from(`${text}\n`), false);
