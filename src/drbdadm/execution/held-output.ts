/** Keeps what one of several concurrent pieces of work says until it is its turn. */
import { type TextOutput } from '../text-output';

export class HeldOutput implements TextOutput {
  private readonly pieces: { readonly stream: 'stdout' | 'stderr'; readonly text: string }[] = [];

  // Properties, not methods: outputs are copied with the spread operator, which leaves out the prototype.
  readonly stdout = (text: string): void => void this.pieces.push({ stream: 'stdout', text });
  readonly stderr = (text: string): void => void this.pieces.push({ stream: 'stderr', text });

  /** Says everything, in the order in which it came. */
  release(output: TextOutput): void {
    for (const { stream, text } of this.pieces.splice(0)) output[stream](text);
  }
}
