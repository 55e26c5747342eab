import { scriptText } from '../../src/proxy/control/script-text';

const SCRIPT = '# größe\r\nshow memusage\r\n';
const wide = (text: string): Buffer => Buffer.from(text, 'utf16le');

test.each([
  ['UTF-8 with a mark', Buffer.from(`\ufeff${SCRIPT}`)],
  ['UTF-16', wide(`\ufeff${SCRIPT}`)],
  ['big-endian UTF-16', wide(`\ufeff${SCRIPT}`).swap16()],
])('a script in %s is read, also byte by byte', async (_, bytes) => {
  for (const pieces of [[bytes], [...bytes].map((byte) => Buffer.of(byte))]) {
    let text = '';
    for await (const more of scriptText(pieces)) text += more;
    expect(text).toBe(SCRIPT);
  }
});
