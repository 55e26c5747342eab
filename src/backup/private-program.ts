import { type Started, startProgram } from '../program/run-to-end';

/** Starts the user's program for a backup. The files that it makes hold the volume's data, so they are for their owner alone. */
export function startPrivately(...given: Parameters<typeof startProgram>): Started {
  const usual = process.umask(0o077);
  try {
    return startProgram(...given);
  } finally {
    process.umask(usual);
  }
}
