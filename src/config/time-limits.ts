/** Seconds that drbdadm gives a back end unless `global` says otherwise, as in drbd-utils 9.36; 0: no limit. */
export const DEFAULT_TIME_LIMITS = { cmdTimeoutShort: 10, cmdTimeoutMedium: 600, cmdTimeoutLong: 0 } as const;
