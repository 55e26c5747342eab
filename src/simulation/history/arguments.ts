import { type Cluster } from '../cluster/cluster';
import { letterOf } from '../cluster/layout';
import { nodeIdOf, type Step } from './parse-history';

/** A mistake of the history, not of the engine. */
export class BadStep extends Error {
  constructor({ verb, words }: Step, expected: string) {
    super(`'${[verb, ...words].join(' ')}': expected ${expected}`);
  }
}

/** The arguments of a step, taken one after the other. */
export class Arguments<C extends Cluster = Cluster> {
  private next = 0;
  constructor(
    readonly cluster: C,
    readonly step: Step,
  ) {}

  get isAtEnd(): boolean {
    return this.next >= this.step.words.length;
  }
  word(): string {
    return this.step.words[this.next++] ?? '';
  }
  rest(): string {
    const words = this.step.words.slice(this.next);
    this.next += words.length;
    return words.join(' ');
  }
  /** Only if this word is the next one. */
  takes(word: string): boolean {
    return this.step.words[this.next] === word && this.word() === word;
  }

  host(name = this.word()): C['nodes'][number] {
    const node = this.cluster.nodes[nodeIdOf(name)];
    if (node === undefined) throw new BadStep(this.step, `one of its hosts, not '${name}'`);
    return node;
  }
  /** With `otherwise` it may be left out. */
  number(otherwise?: number): number {
    if (this.isAtEnd && otherwise !== undefined) return otherwise;
    const word = this.word();
    if (!/^\d+(\.\d+)?$/.test(word)) throw new BadStep(this.step, `a number, not '${word}'`);
    return Number(word);
  }
  oneOf<T>(choices: Readonly<Record<string, T>>, word = this.word()): T {
    const chosen = Object.hasOwn(choices, word) ? choices[word] : undefined;
    if (chosen === undefined) throw new BadStep(this.step, `one of ${Object.keys(choices).join(', ')}`);
    return chosen;
  }
}

/** Hosts under the names that a history has for them. */
export const withLetters = (text: string): string =>
  text.replace(/node(\d+)/g, (_, id: string) => letterOf(Number(id)));
