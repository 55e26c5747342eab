/** What does no harm while the resource runs, and keeps it from coming up again. */
import { drbdadm } from './commands';
import { type Finding, Weight } from './finding';
import { type HostState } from './host-state';

const faultyConfiguration = (error: string): Finding => ({
  id: 'syntax-error',
  weight: Weight.Note,
  title: 'the configuration cannot be read',
  meaning: `drbdadm can bring no resource up on this host, also after a boot: ${error}`,
  steps: [
    {
      first: "Correct the file, or copy another host's over it.",
      command: drbdadm('dump', 'all'),
      effect: 'checks the configuration',
    },
  ],
});

const deletedDisk = (name: string, disk: string): Finding => ({
  id: 'deleted-disk',
  weight: Weight.Note,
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

export const nextStartFindings = ({ name, syntaxError, deletedDisks = [] }: HostState): Finding[] => [
  ...(syntaxError === undefined ? [] : [faultyConfiguration(syntaxError)]),
  ...deletedDisks.map((disk) => deletedDisk(name, disk)),
];
