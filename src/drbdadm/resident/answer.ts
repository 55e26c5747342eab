/** The answer to one launcher: what a command says, held back until it has effects. */
import fs from 'node:fs';
import { errorCode } from '../../program/system-error';
import { BEGUN, DECLINED, exitLine, fileLine, type Stream, textLines } from './answer-lines';

/** Characters from which on a file is quicker than a shell that reads byte by byte. */
const BULK = 1 << 13;
const RETRY_MS = 1;

interface Piece {
  readonly stream: Stream;
  text: string;
}

export interface AnswerSettings {
  /** The pipe, opened without blocking. */
  readonly pipe: number;
  /** Name for the files of long texts; a number is appended. */
  readonly textFile: string;
  /** Whether somebody still reads. */
  isWanted(): boolean;
  /** Nobody does. */
  onGone(): never;
}

export class Answer {
  private readonly pieces: Piece[] = [];
  private begun = false;
  private scheduled = false;
  private files = 0;

  constructor(private readonly settings: AnswerSettings) {}

  /** Texts are byte strings. */
  say(stream: Stream, text: string): void {
    const last = this.pieces.at(-1);
    if (last?.stream === stream) last.text += text;
    else this.pieces.push({ stream, text });
    if (!this.begun || this.scheduled) return;
    this.scheduled = true;
    setImmediate(() => {
      this.scheduled = false;
      this.flush();
    });
  }

  /** False once the command has effects: it can no longer be declined. */
  get isOpen(): boolean {
    return !this.begun;
  }

  begin(): void {
    if (this.begun) return;
    this.begun = true;
    this.send(BEGUN + this.texts());
  }

  /** Shows at once what was said, before a question is answered. */
  flush(): void {
    if (this.begun) this.send(this.texts());
  }

  decline(): void {
    this.send(DECLINED);
  }

  end(code: number): void {
    this.send(this.texts() + exitLine(code));
  }

  private texts(): string {
    return this.pieces
      .splice(0)
      .map(({ stream, text }) => (text.length < BULK ? textLines(stream, text) : this.file(stream, text)))
      .join('');
  }

  private file(stream: Stream, text: string): string {
    const name = `${this.settings.textFile}${this.files++}`;
    fs.writeFileSync(name, text, { encoding: 'latin1', mode: 0o600 });
    return fileLine(stream, name);
  }

  /** A launcher that does not read is waited for, as a stopped terminal would be. */
  private send(lines: string): void {
    const { pipe, isWanted, onGone } = this.settings;
    const bytes = Buffer.from(lines, 'latin1');
    let at = 0;
    while (at < bytes.length) {
      try {
        at += fs.writeSync(pipe, bytes, at);
      } catch (error) {
        if (errorCode(error) !== 'EAGAIN' || !isWanted()) onGone();
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
      }
    }
  }
}
