import { decodeText } from '../../src/language/decode-text';
import { formatText } from '../../src/language/format';
import { likelyCause } from '../../src/language/likely-cause';

const bytes = (text: string, encoding: BufferEncoding = 'utf8'): string =>
  Buffer.from(text, encoding).toString('latin1');
const plain = 'resource r0 {\n  net { shared-secret "Töp"; }\n}\n';

describe('a configuration as other programs save it reads like the clean one', () => {
  test.each([
    ['UTF-8 with a byte order mark', bytes(`\ufeff${plain}`)],
    ['UTF-16 with a byte order mark', bytes(`\ufeff${plain}`, 'utf16le')],
    ['big-endian UTF-16', Buffer.from(`\ufeff${plain}`, 'utf16le').swap16().toString('latin1')],
    ['lines that end with a carriage return', bytes(plain.replaceAll('\n', '\r'))],
    ['a DOS end of file', bytes(`${plain}\x1a`)],
    ['no-break and other spaces', bytes(plain.replaceAll('  ', '\u00a0\u2003').replace('c {', 'c\u00a0{'))],
    ['invisible characters', bytes(plain.replace(';', ';\u200b').replace('}', '\u2060}'))],
    ['typographic quotes', bytes(plain.replace('"', '“').replace('"', '”'))],
    ['low quotes', bytes(plain.replace('"', '„').replace('"', '“'))],
    ['one typographic quote', bytes(plain.replace('p"', 'p”'))],
    ['a dash in a word', bytes(plain.replace('shared-secret', 'shared–secret'))],
    ['wide punctuation', bytes(plain.replace('{', '｛').replace(';', '；'))],
  ])('%s', (_what, saved) => {
    expect(decodeText(saved).replace(/ +/g, ' ')).toBe(bytes(plain).replace(/ +/g, ' '));
  });
});

describe('no encoding is guessed', () => {
  const causeIn = (saved: string): string => {
    const result = formatText(saved);
    return result.kind === 'broken' ? String(likelyCause(saved, result.error.token.startOffset)) : 'none';
  };

  test('eight-bit bytes in comments, paths and secrets pass unchanged', () => {
    const saved = 'disk "/srv/\x96\xa0.img"; shared-secret "T\xf6p\x94"; # gr\xfc\xdfe \x93\n';
    expect(decodeText(saved)).toBe(saved);
  });

  test.each([
    ['UTF-16LE', bytes(plain, 'utf16le')],
    ['UTF-16BE', Buffer.from(plain, 'utf16le').swap16().toString('latin1')],
    ['WINDOWS-1252', 'resource r0 {\xa0net { } }\n'],
    ['WINDOWS-1252', 'resource r0 { net { shared-secret \x93Top\x94; } }\n'],
    ['WINDOWS-1252', 'resource r0 { net { shared\x96secret "Top"; } }\n'],
  ])('a file in %s that cannot be read gets the command that converts it', (encoding, saved) => {
    expect(causeIn(saved)).toContain(`iconv -f ${encoding} -t UTF-8`);
  });
});

describe('what may be meant stays', () => {
  test.each([
    ['quoted text', 'disk "/srv/a–b\u00a0c”.img";\n'],
    ['comments', 'a b; # “x” – y\u200b\n'],
    ['a dash in a path', 'disk /srv/a–b.img;\n'],
    ['letters', 'on hôst { }\n'],
  ])('%s', (_what, text) => {
    expect(decodeText(bytes(text))).toBe(bytes(text));
  });

  test('also between typographic quotes', () => {
    expect(decodeText(bytes('x “a–b # c”;\n'))).toBe(bytes('x "a–b # c";\n'));
  });
});
