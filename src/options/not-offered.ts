/** Commands and options of drbd-utils 9.35 and 9.36 that udrbd lacks. The tools ask here before they report a mistake. */
const NO_TRACKING = "udrbd tracks changed blocks only for its own backups: see 'udrbd backup --help'.";

/** A command, or a command with an option, and what to do instead. */
const NOT_OFFERED: readonly (readonly [words: string, advice: string])[] = [
  ...['flush', 'start', 'stop', 'status', 'dump'].map((verb) => [`cbt-${verb}`, NO_TRACKING] as const),
  [
    'attach --discard-my-data',
    "Attach while disconnected, then run 'connect --discard-my-data' as a Secondary.",
  ],
];

/** For a command line that could not be parsed: the refusal, if it asks for one of these. */
export function whyNotOffered(program: string, argv: readonly string[]): string | undefined {
  const given = argv.map((word) => word.replace(/=.*/s, ''));
  const found = NOT_OFFERED.find(([words]) => words.split(' ').every((word) => given.includes(word)));
  return found && `${program}: '${found[0]}' of drbd-utils 9.36 is not supported. ${found[1]}`;
}
