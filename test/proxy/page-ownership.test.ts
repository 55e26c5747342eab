/** Who may write to a page of the buffer, and when the proxy takes what is there. */
import fs from 'node:fs';
import { PageFile, type SharedPage } from '../../src/channel/page-file';
import { NEW, type PageLine } from '../../src/channel/page-line';
import { noteGarbage } from '../../src/proxy/buffer/garbage';
import { Page, PAGE, pageFile } from '../../src/proxy/buffer/pages';
import { LentPages } from '../../src/proxy/drbd/lent-pages';
import { type Message } from '../../src/system/message-socket';
import { until } from '../until';

/** Plays drbdd, with a mapping of its own. */
function borrower() {
  const file = new PageFile(pageFile().fd);
  const seen = {
    isRefusing: false,
    received: 0,
    woken: 0,
    taken: '',
    words: [] as string[],
    pages: [] as SharedPage[],
  };
  const send = ({ text }: Message): boolean => {
    if (seen.isRefusing) return false;
    seen.words.push(...text.split(' '));
    seen.pages.push(...text.split(' ').map((word) => file.page(Number(word))));
    return true;
  };
  const lent = new LentPages({ send } as unknown as PageLine, {
    received: () => seen.received,
    onFilled: (page, start, end) => void (seen.taken += page.bytes.toString('latin1', start, end)),
    onWoken: () => void seen.woken++,
  });
  const fill = (index: number, text: string): boolean | undefined =>
    seen.pages[index]?.setFilled(seen.pages[index].bytes.write(text));
  return { lent, seen, fill };
}

function numbersInUseNext(): readonly number[] {
  const pages = Array.from({ length: 40 }, () => new Page());
  for (const page of pages) page.release();
  return pages.map(({ shared }) => shared.number);
}

test('a page that nobody has released gives its memory back when it is garbage', async () => {
  const memory = (): number => 512 * fs.fstatSync(pageFile().fd).blocks;
  const kept = new Page().bytes.fill(7).subarray(5, 9);
  for (let count = 0; count < 20; count++) new Page().bytes.fill(1);
  expect(memory()).toBeGreaterThanOrEqual(21 * PAGE);
  await until('only one page is left', () => {
    noteGarbage(100 * PAGE);
    return memory() < 3 * PAGE;
  });
  expect([...kept]).toEqual([7, 7, 7, 7]);
});

test('bytes in pages wait for the last byte that was sent by TCP', () => {
  const { lent, seen, fill } = borrower();
  lent.lend(PAGE, false);
  lent.onMessage({ text: '1000' });
  fill(0, 'after');
  for (const received of [0, 999]) {
    seen.received = received;
    lent.collect();
    expect(seen.taken).toBe('');
  }
  seen.received = 1000;
  lent.collect();
  expect(seen.taken).toBe('after');
});

test('a daemon that has not noticed the end of the session keeps its pages until it closes the line', () => {
  const { lent, seen } = borrower();
  lent.lend(2 * PAGE, false);
  const numbers = seen.pages.map(({ number }) => number);
  expect(numbers).toHaveLength(2);
  lent.end();
  expect(numbersInUseNext().filter((number) => numbers.includes(number))).toEqual([]);
  lent.onLineClosed();
  expect(numbersInUseNext()).toEqual(expect.arrayContaining(numbers));
});

test('a page that is lent again is empty, and no longer new', () => {
  const { lent, seen, fill } = borrower();
  lent.onMessage({ text: '0' });
  lent.lend(PAGE, false);
  fill(0, 'x'.repeat(PAGE));
  lent.collect();
  lent.lend(PAGE, false);
  lent.collect();
  const number = seen.pages[0]?.number;
  expect([seen.words, seen.taken.length]).toEqual([[`${NEW}${number}`, `${number}`], PAGE]);
});

test('the proxy does not wait for pages that it could not tell the daemon of', () => {
  const { lent, seen, fill } = borrower();
  lent.onMessage({ text: '0' });
  seen.isRefusing = true;
  lent.lend(2 * PAGE, false);
  seen.isRefusing = false;
  lent.lend(4 * PAGE, false);
  fill(0, 'first');
  lent.collect();
  expect([seen.pages.length, seen.taken]).toEqual([4, 'first']);
});

test('a write between collecting and asking to be woken is not missed', async () => {
  const { lent, seen, fill } = borrower();
  lent.lend(PAGE, false);
  lent.onMessage({ text: '0' });
  lent.collect();
  expect(fill(0, 'late')).toBe(false);
  seen.woken = 0;
  lent.lend(PAGE, false);
  await until('the proxy looks again', () => seen.woken > 0);
  expect(fill(0, 'later')).toBe(true);
});

test.each([
  [100, 24],
  [5, 5],
  [1, 1],
])('a proxy that can wait, with room for %d pages, lends %d and is woken once', (room, count) => {
  const { lent, seen, fill } = borrower();
  lent.onMessage({ text: '0' });
  lent.lend(room * PAGE, true);
  const woken = seen.pages.filter((_, index) => fill(index, 'x'.repeat(PAGE)));
  expect([seen.pages.length, woken.length]).toEqual([count, 1]);
});
