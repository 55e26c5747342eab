/** What drbdadm needs to run other programs. */
export { execa } from 'execa';
export { shellStatus } from '../../control/program/run-to-end';
