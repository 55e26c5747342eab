import { Chalk } from 'chalk';

/** Always on: top runs in a terminal, and drops the colours itself where they are not wanted. */
export const styles = new Chalk({ level: 1 });

export const isInverse = (line: string): boolean => line.startsWith('\x1b[7m');
