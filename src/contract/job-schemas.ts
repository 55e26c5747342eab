/** JSON Schemas of what the daemon is told on the socket for long jobs, and the supervisor on its own. */
import { count, flag, list, object, type Schema, tagged, text } from './schemas';

const bytes: Schema = { ...count, maximum: Number.MAX_SAFE_INTEGER };
const range = { offset: { ...bytes, multipleOf: 4096 }, length: bytes };

/** `JobRequest` of channel/job-line.ts. */
export const jobRequestSchema: Schema = tagged('type', {
  scrub: {
    resource: text,
    volume: count,
    ranges: list(object(range)),
    repair: flag,
    'keep?': text,
    'zeroLost?': flag,
    'known?': list(object({ ...range, hosts: list(text) })),
    'suspects?': list(object({ offset: range.offset, crc32: bytes, hosts: list(text) })),
    'rate?': { ...bytes, minimum: 1 },
    awaited: list(text),
  },
  saved: {},
  share: { resource: text, volume: count },

  backup: {
    resource: text,
    volumes: { ...list(count), minItems: 1 },
    inconsistent: flag,
    scratch: text,
    'since?': { type: 'object', additionalProperties: text },
    'checkpoint?': { ...text, pattern: '^[0-9a-f]{16}$' },
    'watchesReads?': flag,
  },
  passed: { volume: count, offset: bytes },
  finish: {},

  scratch: { key: text },
  result: { id: count, 'error?': text },
});

const settings = object({
  pid: { ...count, minimum: 1 },
  command: list(text),
  environment: { type: 'object', additionalProperties: text },
  wait: { type: 'number' },
  'deviceDirectory?': text,
});

/** `ToSupervisor` of daemon/supervisor/messages.ts. */
export const supervisorMessageSchema: Schema = tagged('type', {
  worker: { settings },
  keep: { name: text, 'text?': text, 'needs?': list(text) },
  drop: { name: text },
  serving: {},
  ending: { status: count },
  call: { id: text, service: text, args: { type: 'array' } },
  replace: { command: list(text) },
});
