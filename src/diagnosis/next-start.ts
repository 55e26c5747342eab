/** What does no harm while the resource runs, and keeps it from coming up again. */
import { drbdadm } from './commands';
import { type Finding, listed, Weight } from './finding';
import { type HostState } from './host-state';

const faultyConfiguration = (error: string): Finding => ({
  id: 'syntax-error',
  weight: Weight.Degraded,
  title: 'the configuration cannot be read',
  meaning: `drbdadm can bring no resource up on this host, also after a boot: ${error}`,
  steps: [
    {
      first: "correct the file, or copy another host's over it",
      command: drbdadm('dump', 'all'),
      effect: 'checks the configuration',
    },
  ],
});

const deletedDisk = (name: string, disk: string): Finding => ({
  id: 'deleted-disk',
  weight: Weight.Degraded,
  title: 'disk deleted or moved',
  meaning: `${disk} is attached, but that path no longer exists. If it was moved, move it back.`,
  data: 'If it was deleted, this copy is lost when the disk is detached, or the host is restarted.',
  steps: [
    {
      command: drbdadm('status', name),
      effect: 'shows whether a peer is UpToDate; if none is, make a backup now',
    },
  ],
});

const renamed = (name: string, names: readonly string[]): Finding => ({
  id: 'unknown-host-name',
  weight: Weight.Degraded,
  title: 'host name is not in the configuration',
  meaning: `The configuration knows ${listed(names)}, and 'uname -n' now prints another name. drbdadm cannot promote ${name} on this host, or bring it up after a boot.`,
  steps: [
    {
      first:
        "give the host its former name again with 'hostnamectl hostname', or change its 'on' section on all hosts",
      command: drbdadm('dump', name),
      effect: 'checks the configuration',
    },
  ],
});

export const nextStartFindings = ({
  name,
  syntaxError,
  unknownName,
  deletedDisks = [],
}: HostState): Finding[] => [
  ...(unknownName === undefined ? [] : [renamed(name, unknownName)]),
  ...(syntaxError === undefined ? [] : [faultyConfiguration(syntaxError)]),
  ...deletedDisks.map((disk) => deletedDisk(name, disk)),
];
