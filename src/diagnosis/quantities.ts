/** Sizes and times as people read them. */
const SECTOR = 512;
const units = ['KiB', 'MiB', 'GiB', 'TiB', 'PiB'] as const;

/** `1.5 GiB`, from sectors. */
export function sizeText(sectors: number): string {
  let value = (sectors * SECTOR) / 1024;
  let unit = 0;
  for (; value >= 1024 && unit < units.length - 1; unit++) value /= 1024;
  return `${value >= 100 || Number.isInteger(value) ? Math.round(value) : value.toFixed(1)} ${units[unit]}`;
}

/** `512 MiB`, `1.5 GiB`, from bytes. */
export const roughSize = (bytes: number): string =>
  bytes < 1024 ** 3 ? `${Math.round(bytes / 1024 ** 2)} MiB` : `${(bytes / 1024 ** 3).toFixed(1)} GiB`;

/** `4 h 05 min`, `3 min 20 s`, `12 s`. */
export function durationText(seconds: number): string {
  const whole = Math.max(0, Math.round(seconds));
  const [days, hours, minutes] = [
    Math.floor(whole / 86400),
    Math.floor(whole / 3600),
    Math.floor(whole / 60),
  ];
  const two = (value: number): string => String(value).padStart(2, '0');
  if (days > 0) return `${days} d ${hours % 24} h`;
  if (hours > 0) return `${hours} h ${two(minutes % 60)} min`;
  return minutes > 0 ? `${minutes} min ${two(whole % 60)} s` : `${whole} s`;
}

/** Local time, `2026-12-22 01:29:43`. */
export const clock = (at: number): string => new Date(at).toLocaleString('sv-SE').slice(0, 19);

/** Where a few KiB decide: `32728 KiB`, from sectors. */
export const exactSizeText = (sectors: number): string => `${Math.ceil(sectors / 2)} KiB`;
