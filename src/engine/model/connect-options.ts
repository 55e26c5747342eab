/** The options of the `connect` command, which expire sooner than the connection's net options. */
import { type Connect } from '../../contract/requests';
import { type Connection } from './objects';

export function takeConnectOptions(connection: Connection, { discardMyData, tentative }: Connect): void {
  connection.discardMyData = discardMyData;
  connection.dryRun = tentative;
}
/** `--tentative` holds for both sides, and for one attempt. */
export function setDryRun(connection: Connection, isOn: boolean): void {
  connection.dryRun = isOn;
}
/** `--discard-my-data` holds until the nodes are connected, or this one is promoted. */
export function keepOwnData(connection: Connection): void {
  connection.discardMyData = false;
}
export function noteOperatorChooses(connection: Connection, doesChoose: boolean): void {
  connection.operatorChooses = doesChoose;
}
