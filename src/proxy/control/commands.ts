/** The connections of a proxy, and the commands of drbd-proxy-ctl on them. */
import { fingerprintOf } from '../../host-files/secret-key';
import { type Addresses, Connection } from '../connection';
import { readKeys } from '../link/encryption';
import { type Surroundings } from '../link/outside';
import { LEVELS, setLogLevel } from '../log';
import { ProxyError } from '../../options/proxy/proxy-error';
import { Settings } from '../../options/proxy/settings';
import { addressText, isSameFamily, parseAddress } from '../sockets/address';
import { COMMAND_HELP } from './help';
import { metricsText } from './metrics';
import { RELEASE } from './places';
import { humanSize, showAddresses, showConnections, showMemory, showPlugins, showStreams } from './reports';

type Words = readonly string[];

/** The words of a command; capitals stand for any word, and `...` for any number of further ones. */
type Command = readonly [form: string, run: (words: Words) => string | undefined];

function readAddresses(words: Words): Addresses {
  const [inside, far, outside, drbd] = words.map(parseAddress);
  if (!inside || !far || !outside || !drbd) throw new ProxyError('A connection needs four addresses.');
  for (const [one, other] of [[inside, drbd] as const, [outside, far] as const])
    if (!isSameFamily(one, other))
      throw new ProxyError(
        `${addressText(one)} cannot connect to ${addressText(other)}: one is IPv4, one IPv6.`,
      );
  return { inside, far, outside, drbd };
}

function setOptions(settings: Settings, options: Words): void {
  for (const option of options) {
    const [, name, value] = /^--([^=]+)=(.*)$/.exec(option) ?? [];
    if (name === undefined || value === undefined) throw new ProxyError(`'${option}' is not --OPTION=VALUE.`);
    settings.set(name, value);
  }
}

function setLevel([name = '']: Words): undefined {
  const level = LEVELS.find((one) => one === name);
  if (level === undefined)
    throw new ProxyError(`There is no log level '${name}'. Levels are ${LEVELS.join(', ')}.`);
  setLogLevel(level);
}

/** By the comment, `drbdadm adjust` sees whether the secret has changed. */
const settingsText = ({ settings, linkKey }: Connection): string =>
  `${settings.toString()}# secret-key ${fingerprintOf(linkKey.key)}\n`;

const KEY_OPTION = /^--secret-key=([\da-f]{64})$/;

const isPlaceholder = (word: string): boolean => word === word.toUpperCase();

export class Commands {
  private readonly connections = new Map<string, Connection>();
  private readonly table: readonly Command[] = [
    ['add connection NAME INSIDE FAR-OUTSIDE OUTSIDE DRBD ...', (words) => this.add(words)],
    ['del connection NAME', ([name = '']) => this.remove(name)],
    ['set loglevel LEVEL', setLevel],
    ['set plugin NAME INDEX TEXT ...', (words) => this.setPlugin(words)],
    [
      'set OPTION NAME VALUE',
      ([option = '', name = '', value = '']) => this.change(name, (to) => to.set(option, value)),
    ],
    ['show', () => showAddresses(this.all)],
    ['show connections', () => showConnections(this.all, String)],
    ['show hconnections', () => showConnections(this.all, humanSize)],
    ['show subconnections', () => showStreams(this.all, String)],
    ['show hsubconnections', () => showStreams(this.all, humanSize)],
    ['show memusage', () => showMemory(this.all)],
    ['show proxy-settings NAME', ([name = '']) => settingsText(this.named(name))],
    ['show avail-plugins', showPlugins],
    ['print statistics', () => metricsText(this.all)],
    ['version', () => `drbd-proxy (udrbd) ${RELEASE}\n`],
    ['help', () => COMMAND_HELP],
    ['shutdown', () => void this.onShutdown()],
  ];

  constructor(
    private readonly surroundings: Surroundings,
    private readonly onShutdown: () => void,
  ) {}

  get all(): readonly Connection[] {
    return [...this.connections.values()];
  }

  /** The output of a command. Throws ProxyError. */
  run(line: string): string {
    const words = line.trim().split(/\s+/);
    const begun = this.table
      .map(([form, run]) => ({ form: form.split(' '), run }))
      .filter(({ form }) => form.every((word, index) => isPlaceholder(word) || word === words[index]));
    // The form with the most fixed words is the one that is meant.
    const fixed = (form: Words): number => form.filter((word) => !isPlaceholder(word)).length;
    const [meant] = begun.sort((one, other) => fixed(other.form) - fixed(one.form));
    if (meant === undefined || (meant.form.length === 1 && words.length > 1))
      throw new ProxyError(`There is no command '${words.join(' ')}'. 'drbd-proxy-ctl --help' lists them.`);
    const { form, run } = meant;
    if (form.at(-1) === '...' ? words.length < form.length - 1 : words.length !== form.length)
      throw new ProxyError(`Usage: ${form.join(' ')}`);
    return run(words.slice(fixed(form))) ?? '';
  }

  private named(name: string): Connection {
    const connection = this.connections.get(name);
    if (connection !== undefined) return connection;
    const names = [...this.connections.keys()].join(', ') || "none; 'drbdadm proxy-up all' adds them";
    throw new ProxyError(`There is no connection '${name}'. Connections: ${names}.`);
  }

  /** Adding one again changes only its options: the service and an administrator may both run proxy-up. */
  private add([name = '', ...rest]: Words): undefined {
    const addresses = readAddresses(rest.slice(0, 4));
    const options = rest.slice(4).filter((word) => !KEY_OPTION.test(word));
    const [key] = rest.flatMap((word) => KEY_OPTION.exec(word)?.[1] ?? []);
    const settings = new Settings();
    setOptions(settings, options);
    const known = this.connections.get(name);
    if (known !== undefined) {
      if (JSON.stringify(known.addresses) !== JSON.stringify(addresses))
        throw new ProxyError(`${name} exists with other addresses. Run 'drbdadm proxy-down' first.`);
      if (key !== undefined) known.setKey(key);
      return this.change(name, (to) => setOptions(to, options));
    }
    this.mustBeFree(addresses);
    const { tlsDirectory } = this.surroundings;
    if (tlsDirectory !== undefined) readKeys(tlsDirectory);
    const connection = new Connection(name, addresses, settings, this.surroundings, key);
    this.connections.set(name, connection);
    connection.log.write('info', 'added');
  }

  /** Listening alone would not tell: an inside address is closed at times. */
  private mustBeFree({ inside, outside }: Addresses): void {
    const wanted = [inside, outside].map(addressText);
    for (const { name, addresses } of this.all) {
      const taken = [addresses.inside, addresses.outside]
        .map(addressText)
        .find((one) => wanted.includes(one));
      if (taken !== undefined)
        throw new ProxyError(`${name} uses ${taken} already: each connection needs ports of its own.`);
    }
  }

  /** An unknown name is no error: `drbdadm proxy-down` also removes the name that older releases gave. */
  private remove(name: string): undefined {
    const connection = this.connections.get(name);
    this.connections.delete(name);
    connection?.close();
    connection?.log.write('info', 'removed');
  }

  private setPlugin([name = '', index = '', ...text]: Words): undefined {
    if (!/^\d+$/.test(index))
      throw new ProxyError(`'${index}' is not the index of a plugin; the first is 0.`);
    return this.change(name, (settings) => settings.setPlugin(Number(index), text));
  }
  private change(name: string, edit: (settings: Settings) => void): undefined {
    const connection = this.named(name);
    edit(connection.settings);
    connection.onSettingsChanged();
  }
}
