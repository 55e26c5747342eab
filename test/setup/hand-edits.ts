/** Edits of a resource file of `init` with a size, whose nodes have one letter as their names. `host` is one of them. */
export type HandEdit = (text: string, host: string) => string;

const sectionOf = (host: string): RegExp => new RegExp(`on "${host}" \\{[^}]*\\}`);
const inSection =
  (from: RegExp, to: string): HandEdit =>
  (text, host) =>
    text.replace(sectionOf(host), (section) => section.replace(from, to));
const outOfMesh: HandEdit = (text, host) => text.replace(new RegExp(`(hosts.*) "${host}"`), '$1');
const sized =
  (size: (mib: number) => string): HandEdit =>
  (text) =>
    text.replace(/(?<=udrbd: size )(\d+)M/, (_, mib: string) => size(Number(mib)));

/** `apply` carries these out. */
export const POSSIBLE = {
  'another port': (text) => text.replace(/:(\d+);/g, (_, port: string) => `:${Number(port) + 1};`),
  'another protocol': (text) =>
    text.replace(/protocol (\w);/, (_, was) => `protocol ${was === 'C' ? 'B' : 'C'};`),
  'another disk': inSection(/\.img"/, 'x.img"'),
  'a larger size': sized((mib) => `${mib + 1}M`),
  CRLF: (text) => text.replace(/\r?\n/g, '\r\n'),
} satisfies Record<string, HandEdit>;

/** With what `apply` says of each to three running nodes. */
export const IMPOSSIBLE = {
  'no mesh': [(text) => text.replace(/connection-mesh \{[^}]*\}/, ''), /does not connect a with b/],
  'a node outside the mesh': [outOfMesh, /does not connect a with c and b with c/],
  'a new node outside the mesh': [
    (text) => text.replace(/ +on "/, '    on e { node-id 20; address 127.0.0.9:7789; disk none; }\n$&'),
    /does not connect e with a/,
  ],
  'a deleted node': [(text, host) => outOfMesh(text, host).replace(sectionOf(host), ''), /--remove c/],
  'another node-id': [inSection(/node-id \d+/, 'node-id 21'), /c has node-id 2, which cannot become 21/],
  'another minor': [
    (text) => text.replace('drbd0 minor 0', 'drbd5 minor 5'),
    /device or volume number cannot/,
  ],
  'no disk': [inSection(/disk ".*"/, 'disk none'), /c cannot gain or lose its disk/],
  'a smaller size': [sized(() => '8M'), /cannot make the disks smaller/],
  'a size without its unit': [sized((mib) => `${mib}`), /cannot make the disks smaller/],
  'another secret': [
    (text) => text.replace(/shared-secret "./, 'shared-secret "x'),
    /shared-secret was edited/,
  ],
  'an unknown digest': [
    (text) => text.replace('verify-alg sha256', 'verify-alg sha255'),
    /refuses verify-alg sha255/,
  ],
  'a manager': [
    (text) => text.replace('# udrbd: size', '# udrbd: manager reactor\n$&'),
    /manager cannot be changed/,
  ],
  'a service': [(text) => text.replace('# udrbd: size', '# udrbd: service x.service\n$&'), /need a manager/],
  'only the head': [(text) => text.slice(0, 60), /empty, or cut off/],
  'no end': [(text) => text.slice(0, text.indexOf('node-id')), /cannot be used/],
} satisfies Record<string, readonly [HandEdit, RegExp]>;
