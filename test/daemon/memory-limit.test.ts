import { budgetOfHost, largestTransfer } from '../../src/daemon/process/memory-limit';

const [MiB, GiB] = [2 ** 20, 2 ** 30];
const budgetIn = (files: Record<string, string>, machine = 64 * GiB): number =>
  budgetOfHost((file) => files[file] ?? '', machine) / MiB;

test('the budget is an eighth of the lowest limit, from 16 to 128 MiB', () => {
  const service = {
    '/proc/self/cgroup': '0::/a.slice/b.service\n',
    '/sys/fs/cgroup/a.slice/b.service/memory.max': 'max\n',
  };
  expect(budgetIn(service)).toBe(128);
  expect(budgetIn(service, 512 * MiB)).toBe(64);
  expect(budgetIn({ ...service, '/sys/fs/cgroup/a.slice/memory.max': `${512 * MiB}\n` })).toBe(64);
  expect(budgetIn({ '/proc/self/cgroup': '0::/\n', '/sys/fs/cgroup/memory.high': `${64 * MiB}\n` })).toBe(16);
  const statistics = `hierarchical_memory_limit ${256 * MiB}\n`;
  expect(
    budgetIn({ '/proc/self/cgroup': '4:memory:/a\n', '/sys/fs/cgroup/memory/a/memory.stat': statistics }),
  ).toBe(32);
});

test('block devices get smaller requests only where many share little memory', () => {
  expect([1, 16, 17, 64, 200].map((count) => largestTransfer(count, 512 * MiB) / 1024)).toEqual([
    1024, 1024, 512, 256, 128,
  ]);
  expect(largestTransfer(500, 16 * GiB)).toBe(MiB);
});
