/** What `top` shows and how keys change that: no terminal, no daemon. */
import { type Action, actionLines, actionsFor, folded } from './actions';
import { drawing } from './drawing';
import { openerLines } from './openers';
import { isMatch, marks, type Order, orders, type Row, sorted, tableOf } from './overview';
import { type Key, plain } from './screen';
import { isInverse, styles } from './styles';

/** What the daemon of a host said last; a text: why it does not answer. */
export interface HostView {
  readonly host: string;
  readonly rows: readonly Row[];
  readonly problem?: string;
}

export type Wish =
  | { readonly kind: 'quit' }
  | { readonly kind: 'run'; readonly host: string; readonly command: string };

const colors: Readonly<Record<string, (text: string) => string>> = {
  '!!': styles.bold.red,
  ' !': styles.yellow,
  ' ~': styles.cyan,
};

const helpLines = [
  'Up, Down, PgUp, PgDn, Home, End   choose a resource (also j, k, g, G)',
  'Enter                             its hosts, links and problems; Esc goes back',
  'a                                 commands for the resource; each is shown before it runs',
  '/                                 show only what contains a text; Esc shows all',
  's                                 sort by problems, name, out of sync, size',
  'q, F10, Ctrl-C                    end',
  '',
  '!! data or service are lost    ! a copy is missing    ~ data are being copied',
];

type Page = 'list' | 'detail' | 'help' | 'actions';

export class Top {
  private page: Page = 'list';
  private hosts: readonly HostView[] = [];
  private visible: readonly Row[] = [];
  private chosen: string | undefined;
  private first = 0;
  private scroll = 0;
  private order: Order = 'problems';
  private filter = '';
  private typing = false;
  private action = 0;
  private asking = false;
  private explanation = '';

  constructor(private readonly hasColors: boolean) {}

  update(hosts: readonly HostView[]): void {
    this.hosts = hosts;
    this.arrange();
  }
  explain(text: string): void {
    this.explanation = text;
  }

  /** The resource whose events are wanted. */
  get detail(): Row | undefined {
    return this.page === 'detail' ? this.row : undefined;
  }

  private get row(): Row | undefined {
    return this.visible.find(({ key }) => key === this.chosen) ?? this.visible[0];
  }
  private get index(): number {
    return Math.max(
      0,
      this.visible.findIndex(({ key }) => key === this.chosen),
    );
  }

  private arrange(): void {
    const rows = this.hosts.flatMap((host) => host.rows).filter((row) => isMatch(row, this.filter));
    this.visible = sorted(rows, this.order);
  }

  // --- keys

  press(key: Key, rows: number): Wish | undefined {
    if (key.ctrl && key.name === 'c') return { kind: 'quit' };
    if (this.typing) this.type(key);
    else if (key.text === 'q' || key.name === 'f10') return { kind: 'quit' };
    else if (this.page === 'list') this.pressInList(key, rows - 4);
    else if (this.page === 'actions') return this.pressInActions(key);
    else this.pressInText(key, rows - 4);
    return undefined;
  }

  private type(key: Key): void {
    if (key.name === 'return') this.typing = false;
    else if (key.name === 'escape') {
      this.typing = false;
      this.filter = '';
    } else if (key.name === 'backspace') this.filter = this.filter.slice(0, -1);
    else this.filter += key.text;
    this.arrange();
  }

  private pressInList(key: Key, height: number): void {
    const word = key.text || key.name;
    const steps: Readonly<Record<string, number>> = {
      up: -1,
      k: -1,
      down: 1,
      j: 1,
      pageup: -height,
      pagedown: height,
      home: -Infinity,
      g: -Infinity,
      end: Infinity,
      G: Infinity,
    };
    const step = steps[word];
    if (step !== undefined) {
      const index = Math.max(0, Math.min(this.visible.length - 1, this.index + step));
      this.chosen = this.visible[index]?.key;
    } else if (word === '/' || word === 'f3' || word === 'f4') this.typing = true;
    else if (word === 's' || word === 'f6') {
      this.order = orders[(orders.indexOf(this.order) + 1) % orders.length] ?? 'problems';
      this.arrange();
    } else if (word === 'escape') {
      this.filter = '';
      this.arrange();
    } else this.turn(word);
  }

  private turn(word: string): void {
    this.scroll = 0;
    if (word === '?' || word === 'h' || word === 'f1') this.page = 'help';
    if (this.row === undefined) return;
    this.chosen = this.row.key;
    if (word === 'return' || word === 'right') {
      this.explanation = '';
      this.page = 'detail';
    }
    if (word === 'a') {
      this.action = 0;
      this.asking = false;
      this.page = 'actions';
    }
  }

  private pressInText(key: Key, height: number): void {
    const word = key.text || key.name;
    if (['escape', 'backspace', 'left'].includes(word)) this.page = 'list';
    else if (word === 'down' || word === 'j') this.scroll += 1;
    else if (word === 'up' || word === 'k') this.scroll = Math.max(0, this.scroll - 1);
    else if (word === 'pagedown' || word === ' ') this.scroll += height;
    else if (word === 'pageup') this.scroll = Math.max(0, this.scroll - height);
    else if (word === 'a') this.turn(word);
  }

  private pressInActions(key: Key): Wish | undefined {
    const { actions } = this;
    const word = key.text || key.name;
    const action = actions[this.action];
    if (this.asking) {
      this.asking = false;
      if (word !== 'y' || action?.host === undefined) return undefined;
      this.page = 'list';
      return { kind: 'run', host: action.host, command: action.command };
    }
    if (['escape', 'backspace', 'left'].includes(word)) this.page = 'list';
    else if (word === 'down' || word === 'j') this.action = Math.min(actions.length - 1, this.action + 1);
    else if (word === 'up' || word === 'k') this.action = Math.max(0, this.action - 1);
    else if (word === 'return') this.asking = action?.host !== undefined;
    return undefined;
  }

  private get actions(): readonly Action[] {
    const { row } = this;
    const reachable = this.hosts.filter(({ problem }) => problem === undefined).map(({ host }) => host);
    return row === undefined ? [] : actionsFor(row, reachable);
  }

  // --- lines

  lines(columns: number, rows: number): readonly string[] {
    const height = Math.max(1, rows - 4);
    const body = {
      list: () => this.list(columns, height),
      detail: () => this.text(this.detailLines(columns), height),
      help: () => helpLines,
      actions: () => this.actionLines(columns, height),
    }[this.page]();
    const fill = Array.from({ length: Math.max(0, height + 1 - body.length) }, () => '');
    return [this.summary(columns), '', ...body, ...fill, this.footer(columns)].map((line) =>
      this.fit(line, columns),
    );
  }

  private fit(line: string, columns: number): string {
    const text = plain(line);
    const isMarked = isInverse(line);
    if (text.length > columns)
      return isMarked ? styles.inverse(text.slice(0, columns)) : text.slice(0, columns);
    return this.hasColors || isMarked ? line : text;
  }

  private summary(columns: number): string {
    const rows = this.hosts.flatMap((host) => host.rows);
    const count = (weight: number): number => rows.filter((row) => row.weight === weight).length;
    const names = this.hosts.map(({ host }) => host).join(', ');
    const silent = this.hosts.filter(({ problem }) => problem !== undefined).map(({ host }) => host);
    const parts = [
      `${rows.length} resources`,
      ...(count(3) > 0 ? [`${count(3)} in trouble`] : []),
      ...(count(2) > 0 ? [`${count(2)} degraded`] : []),
      ...(count(1) > 0 ? [`${count(1)} syncing`] : []),
      ...(silent.length > 0 ? [`no daemon on ${silent.join(', ')}`] : []),
    ];
    const left = `${names}: ${parts.join(', ')}`;
    const right = this.filter === '' && !this.typing ? `by ${this.order}` : `with '${this.filter}'`;
    return `${left.slice(0, columns - right.length - 2).padEnd(columns - right.length)}${right}`;
  }

  private list(columns: number, height: number): readonly string[] {
    const table = tableOf(this.visible, columns, this.hosts.length > 1);
    const { index } = this;
    this.first = Math.max(Math.min(this.first, index), index - height + 1, 0);
    const shown = this.visible.slice(this.first, this.first + height);
    const lines = shown.map((row, offset) => {
      const line = table.line(row);
      if (this.first + offset === index) return styles.inverse(line.padEnd(columns));
      const color = colors[marks[row.weight] ?? ''];
      return color === undefined ? line : color(line);
    });
    return [table.head, ...lines];
  }

  private detailLines(columns: number): readonly string[] {
    const { row } = this;
    if (row === undefined) return ['It is gone.'];
    const picture = [...drawing(row.host, row.resource), ...openerLines(row.openers)];
    return [
      ...picture,
      '',
      ...this.explanation.split('\n').flatMap((line) => folded(line, columns, /^ *\$ /.test(line))),
    ];
  }
  private text(lines: readonly string[], height: number): readonly string[] {
    this.scroll = Math.max(0, Math.min(this.scroll, lines.length - height));
    return lines.slice(this.scroll, this.scroll + height + 1);
  }

  private actionLines(columns: number, height: number): readonly string[] {
    const title = `${this.row?.resource.name ?? ''} on ${this.row?.host ?? ''}`;
    return [title, ...actionLines(this.actions, this.action, columns, height)];
  }

  private footer(columns: number): string {
    if (this.typing) return `Show only what contains: ${this.filter}_`;
    const action = this.actions[this.action];
    const where = this.hosts.length > 1 ? ` on ${action?.host}` : '';
    const question = `Run '${action?.command}'${where}? y: yes, any other key: no`;
    if (this.asking)
      return question.length <= columns
        ? question
        : `Run the marked command${where}? y: yes, any other key: no`;
    const keys: Readonly<Record<Page, string>> = {
      list: 'Enter details  a commands  / filter  s sort  ? help  q quit',
      detail: 'Esc back  Up/Down scroll  a commands  q quit',
      actions: `${action?.host === undefined ? `To be typed on ${action?.where}` : 'Enter run'}  Esc back  q quit`,
      help: 'Esc back  q quit',
    };
    return keys[this.page];
  }
}
