/**
 * A folder served by FUSE that has everything another one has, as links into it, and files of our own besides. It is made
 * for /proc, where nobody can make a file.
 */
import { Errno } from '../../engine/ports';
import { FuseChannel, openFuse } from '../block-device/fuse-channel';
import { initReply } from '../block-device/fuse-codec';
import {
  attributesBody,
  decodeViewRequest,
  entryBody,
  folderBody,
  handleOf,
  Mode,
  nameOf,
  type Node,
  openBody,
  rangeOf,
  replyBytes,
  statfsBody,
  ViewOpcode,
  type ViewRequest,
} from './view-codec';

const ENOENT = 2;
const ENOSYS = 38;
const ROOT: Node = { id: 1, mode: Mode.FOLDER, size: 0 };

/** The other folder: what is in it, and where each name leads also while this one is mounted over it. */
export interface Behind {
  names(): readonly string[];
  /** Undefined if there is nothing of this name. */
  target(name: string): string | undefined;
}

export interface OwnFile {
  /** Whether it is there at the moment. */
  exists(): boolean;
  /** What who opens it now gets to read. */
  text(): Promise<string>;
}

export class FolderView {
  private readonly channel: FuseChannel;
  /** Names by number, and back. A number is never used for another name; there are as many as there are process ids at most. */
  private readonly names = ['', '', ''];
  private readonly numbers = new Map<string, number>();
  /** What the open files and folders show. */
  private readonly open = new Map<number, Buffer | readonly string[]>();
  private handles = 0;
  /** How many it has had. */
  requests = 0;

  private constructor(
    fd: number,
    private readonly behind: Behind,
    private readonly own: ReadonlyMap<string, OwnFile>,
    onEnd: () => void,
  ) {
    this.channel = new FuseChannel(fd, {
      onRequest: (slab, from, length) => {
        const request = decodeViewRequest(
          Buffer.from(new Uint8Array(slab.bytes.buffer, slab.bytes.byteOffset + from, length)),
        );
        if (request !== undefined) this.take(request);
      },
      together: (action) => action(),
      onEnd,
    });
  }

  static async mount(
    folder: string,
    behind: Behind,
    own: ReadonlyMap<string, OwnFile>,
    onEnd: () => void,
  ): Promise<FolderView> {
    const fd = await openFuse('udrbd-proc', folder, 'rootmode=40000,allow_other');
    return new FolderView(fd, behind, own, onEnd);
  }

  private answer(request: ViewRequest, body?: Uint8Array): void {
    this.channel.writeOne(replyBytes(request, 0, body));
  }
  private refuse(request: ViewRequest, error: number): void {
    this.channel.writeOne(replyBytes(request, error));
  }

  private numberOf(name: string): number {
    const known = this.numbers.get(name);
    if (known !== undefined) return known;
    this.numbers.set(name, this.names.length);
    return this.names.push(name) - 1;
  }
  /** Undefined if there is nothing of this name. */
  private nodeOf(name: string): Node | undefined {
    const own = this.own.get(name);
    if (own?.exists() === true) return { id: this.numberOf(name), mode: Mode.FILE, size: 0 };
    const target = this.behind.target(name);
    if (target === undefined) return undefined;
    return { id: this.numberOf(name), mode: Mode.LINK, size: target.length };
  }

  private take(request: ViewRequest): void {
    this.requests++;
    const name = this.names[request.node] ?? '';
    switch (request.opcode) {
      case ViewOpcode.INIT: {
        const reply = initReply(request, Buffer.concat([Buffer.alloc(40), request.body]));
        if (reply === undefined) this.refuse(request, Errno.EIO);
        else this.channel.writeOne(reply);
        break;
      }
      case ViewOpcode.LOOKUP: {
        const node = this.nodeOf(nameOf(request));
        if (node === undefined) this.refuse(request, ENOENT);
        else this.answer(request, entryBody(node));
        break;
      }
      case ViewOpcode.GETATTR: {
        const node = request.node === ROOT.id ? ROOT : this.nodeOf(name);
        if (node === undefined) this.refuse(request, ENOENT);
        else this.answer(request, attributesBody(node));
        break;
      }
      case ViewOpcode.READLINK:
        this.answer(request, Buffer.from(this.behind.target(name) ?? '', 'latin1'));
        break;
      case ViewOpcode.OPENDIR:
        this.show(request, this.list());
        break;
      case ViewOpcode.OPEN:
        void this.openFile(request, name);
        break;
      case ViewOpcode.READ:
      case ViewOpcode.READDIR:
        this.read(request);
        break;
      case ViewOpcode.RELEASE:
      case ViewOpcode.RELEASEDIR:
        this.open.delete(handleOf(request));
        this.answer(request);
        break;
      case ViewOpcode.STATFS:
        this.answer(request, statfsBody());
        break;
      case ViewOpcode.DESTROY:
        this.answer(request);
        break;
      case ViewOpcode.FORGET:
      case ViewOpcode.BATCH_FORGET:
      case ViewOpcode.INTERRUPT:
        break;
      default:
        this.refuse(request, ENOSYS);
    }
  }

  private list(): readonly string[] {
    const own = [...this.own].filter(([, file]) => file.exists()).map(([name]) => name);
    const others = this.behind.names().filter((name) => !own.includes(name));
    return ['.', '..', ...own, ...others];
  }
  private show(request: ViewRequest, content: Buffer | readonly string[]): void {
    const handle = ++this.handles;
    this.open.set(handle, content);
    this.answer(request, openBody(handle));
  }
  private async openFile(request: ViewRequest, name: string): Promise<void> {
    try {
      const text = await this.own.get(name)?.text();
      if (text === undefined) this.refuse(request, ENOENT);
      else this.show(request, Buffer.from(text));
    } catch {
      this.refuse(request, Errno.EIO);
    }
  }
  private read(request: ViewRequest): void {
    const content = this.open.get(handleOf(request));
    const { offset, size } = rangeOf(request);
    if (content === undefined) this.refuse(request, Errno.EIO);
    else if (Buffer.isBuffer(content)) this.answer(request, content.subarray(offset, offset + size));
    else this.answer(request, folderBody(content as readonly string[], offset, size));
  }
}
