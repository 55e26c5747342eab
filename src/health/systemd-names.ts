/** Names of systemd units, as systemd-escape(1) makes them. */
function escaped(text: string): string {
  const escape = (character: string): string =>
    [...Buffer.from(character)].map((byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('');
  return text.replace(/^\.|[^\w:./]/gu, escape).replaceAll('/', '-');
}

export const resourceTarget = (resource: string): string => `drbd@${escaped(resource)}.target`;
export const scrubTimer = (resource: string): string => `drbd-scrub@${escaped(resource)}.timer`;
export const backupTimer = (resource: string): string => `drbd-backup@${escaped(resource)}.timer`;
export const mountUnit = (folder: string): string => `${escaped(folder.slice(1))}.mount`;
/** What drbd-reactor starts. While it is masked, drbd-reactor cannot promote the node. */
export const servicesTarget = (resource: string): string => `drbd-services@${escaped(resource)}.target`;
export const promotionUnit = (resource: string): string => `drbd-promote@${escaped(resource)}.service`;
export const NOTIFY_TIMER = 'udrbd-notify.timer';
