/** An archive in the "newc" format of cpio, which the kernel unpacks as its first file system. */
import path from 'node:path';

const DIRECTORY = 0o040755;
const PROGRAM = 0o100755;
const LINK = 0o120777;

const padding = (length: number): Buffer => Buffer.alloc(-length & 3);

export class Cpio {
  private readonly parts: Buffer[] = [];
  private readonly names = new Set(['.']);

  file(name: string, content: Buffer | string): void {
    this.add(name, PROGRAM, Buffer.from(content));
  }
  link(name: string, target: string): void {
    this.add(name, LINK, Buffer.from(target));
  }
  end(): Buffer {
    this.add('TRAILER!!!', 0);
    return Buffer.concat(this.parts);
  }

  /** The first entry of a name wins. */
  private add(name: string, mode: number, content: Buffer = Buffer.alloc(0)): void {
    if (this.names.has(name)) return;
    this.add(path.posix.dirname(name), DIRECTORY);
    this.names.add(name);
    const [inode, links, nameBytes] = [this.names.size, 1, name.length + 1];
    const fields = [inode, mode, 0, 0, links, 0, content.length, 0, 0, 0, 0, nameBytes, 0];
    const header = Buffer.from(
      `070701${fields.map((n) => n.toString(16).padStart(8, '0')).join('')}${name}\0`,
    );
    this.parts.push(header, padding(header.length), content, padding(content.length));
  }
}
