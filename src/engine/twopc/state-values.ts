/** Converts numbers from the wire to enumerations. A value that no kernel module sends becomes a harmless default. */
import { DiskState, ReplicationState, Role } from '../../control/contract/states';

const roles: readonly Role[] = Object.values(Role);
const disks: readonly DiskState[] = Object.values(DiskState);
const replications: readonly ReplicationState[] = Object.values(ReplicationState);

export const asRole = (value: number | undefined): Role =>
  roles.find((role) => role === value) ?? Role.Unknown;
export const asDiskState = (value: number | undefined): DiskState =>
  disks.find((disk) => disk === value) ?? DiskState.DUnknown;
export const asReplicationState = (value: number | undefined): ReplicationState =>
  replications.find((state) => state === value) ?? ReplicationState.Off;
