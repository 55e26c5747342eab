import { decodePacket } from '../../wire/decode';
import { describePacket } from '../../wire/describe-packet';
import { PROTOCOL_MAX } from '../../wire/features';
import { MAGIC_100 } from '../../wire/header';

const headerBytes = 16;
/** As simulated hosts agree on it; what depends on other features is shown wrongly. */
const context = { protocol: PROTOCOL_MAX, features: 0x3f };

/** The command numbers of the packets that begin in these bytes. */
export function packetCommands(bytes: Uint8Array): number[] {
  const commands: number[] = [];
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 0; at + headerBytes <= bytes.length && view.getUint32(at) === MAGIC_100;) {
    commands.push(view.getUint16(at + 6));
    at += headerBytes + view.getUint32(at + 8);
  }
  return commands;
}

/** The packets that begin in these bytes, for people to read; empty in the middle of one. */
export function packetLines(bytes: Uint8Array): readonly string[] {
  const lines: string[] = [];
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 0; at + headerBytes <= bytes.length && view.getUint32(at) === MAGIC_100;) {
    const [volume, command, length] = [
      view.getUint16(at + 4),
      view.getUint16(at + 6),
      view.getUint32(at + 8),
    ];
    at += headerBytes;
    if (at + length > bytes.length) {
      lines.push(`part of command ${command}`);
      break;
    }
    const packet = decodePacket(command, volume, view, at, length, context);
    lines.push(packet.type === 'fault' ? `command ${command} with ${length} bytes` : describePacket(packet));
    at += length;
  }
  return lines;
}
