/**
 * What tests of DRBD itself read below /sys/kernel/debug/drbd: which change a resource is agreeing on, and the protocol of each connection.
 * Plain files that follow what happens.
 */
import fs from 'node:fs/promises';
import path from 'node:path';
import { type Host } from '../../engine/host';
import { type Log } from '../../engine/ports';
import { errorMessage } from '../../program/system-error';
import { type Connection, type Resource } from '../../engine/model/objects';

/** Milliseconds. */
const PERIOD = 50;

const isPlainName = (name: string): boolean => name !== '' && !name.includes('/') && !name.startsWith('.');

function textsOf({ name, twopc, connections }: Resource): [string, string][] {
  const { local, remote } = twopc;
  const tid = remote?.packet.tid ?? (local?.preparing === true ? local.tid : undefined);
  const ofConnection = (connection: Connection): [string, string] => [
    path.join('resources', name, 'connections', connection.name, 'debug'),
    `agreed_pro_version: ${connection.agreedProtocol}\n`,
  ];
  return [
    [
      path.join('resources', name, 'state_twopc'),
      tid === undefined ? 'No state change\n' : `Executing tid: ${tid}\n`,
    ],
    ...connections.filter((connection) => isPlainName(connection.name)).map(ofConnection),
  ];
}

export class DebugFiles {
  private written = new Map<string, string>();

  constructor(
    private readonly folder: string,
    private readonly host: Pick<Host, 'resources'>,
    private readonly log: Log,
  ) {
    this.followLater();
  }
  /** Nobody's data depend on these files: the daemon goes on when their disk hangs or fails. */
  private followLater(): void {
    const giveUp = (error: unknown): void =>
      this.log.write('warning', `${this.folder} is no longer updated: ${errorMessage(error)}`);
    setTimeout(() => void this.follow().then(() => this.followLater(), giveUp), PERIOD).unref();
  }
  private async follow(): Promise<void> {
    const resources = [...this.host.resources.values()].filter(({ name }) => isPlainName(name));
    const texts = new Map(resources.flatMap(textsOf));
    for (const file of this.written.keys())
      if (!texts.has(file))
        await fs.rm(path.join(this.folder, path.dirname(file)), { recursive: true, force: true });
    for (const [file, text] of texts) {
      if (this.written.get(file) === text) continue;
      const full = path.join(this.folder, file);
      await fs.mkdir(path.dirname(full), { recursive: true });
      // Readers never see an empty file.
      await fs.writeFile(`${full}.new`, text);
      await fs.rename(`${full}.new`, full);
    }
    this.written = texts;
  }
}
