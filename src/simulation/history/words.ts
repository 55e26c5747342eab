import { type Cluster } from '../cluster/cluster';
import { type ClusterNode } from '../cluster/cluster-node';
import { nodeIdOf, type Step } from './parse-history';

/** A mistake of the history, not of the engine. */
export class BadStep extends Error {
  constructor({ verb, words }: Step, expected: string) {
    super(`'${[verb, ...words].join(' ')}': expected ${expected}`);
  }
}

/** The words of a step, taken one after the other. */
export class Words {
  private next = 0;
  constructor(
    readonly cluster: Cluster,
    private readonly step: Step,
  ) {}

  get isAtEnd(): boolean {
    return this.next >= this.step.words.length;
  }
  word(): string {
    return this.step.words[this.next++] ?? '';
  }
  host(name = this.word()): ClusterNode {
    const node = this.cluster.nodes[nodeIdOf(name)];
    if (node === undefined) throw new BadStep(this.step, `one of its hosts, not '${name}'`);
    return node;
  }
  number(): number {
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
