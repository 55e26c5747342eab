/** The catalogue's list of options without effect is true: the engine or the daemon reads each other option, and none of these. */
import fs from 'node:fs';
import path from 'node:path';
import { optionsInContext, whyWithoutEffect } from '../../src/options/catalogue';

const source = path.join(__dirname, '../../src');
/** They only carry options from a request into the engine and back into a report. */
const CARRIERS = /engine\/(options|notify\/snapshot)\.ts$/;
/** These act by what is refused, or under another name. */
const OTHERWISE = ['net.transport', 'device.diskless'];

test('each option of the engine is read somewhere, or is listed as having no effect', () => {
  const code = ['engine', 'daemon']
    .flatMap((folder) =>
      fs
        .readdirSync(path.join(source, folder), { recursive: true, encoding: 'utf8' })
        .map((name) => path.join(source, folder, name)),
    )
    .filter((file) => file.endsWith('.ts') && !CARRIERS.test(file))
    .map((file) => fs.readFileSync(file, 'utf8').replaceAll(/\/\*.*?\*\/|\/\/[^\n]*/gs, ''))
    .join('\n');
  const contexts = [
    'resource_options',
    'show_net_options',
    'attach',
    'device_options',
    'peer_device_options',
  ] as const;
  const options = contexts
    .flatMap(optionsInContext)
    .filter(({ id, internal }) => !internal && !OTHERWISE.includes(id));
  const isRead = (name: string): boolean => new RegExp(`\\b${name.replaceAll('-', '')}\\b`, 'i').test(code);
  const wrong = options.filter(({ id, name }) => isRead(name) === (whyWithoutEffect(id) !== undefined));
  expect(options.length).toBeGreaterThan(75);
  expect(wrong.map(({ id }) => id)).toEqual([]);
});
