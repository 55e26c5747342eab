/** What drbdadm needs to run other programs. */
export { execa } from 'execa';
export { shellStatus } from '../../program/run-to-end';
