/** Numbers and times as the page shows them. */
import { durationText, sizeText } from '../../diagnosis/quantities';

export const bytesText = (bytes: number): string => sizeText(bytes / 512);

export const ageText = (time: string | undefined, now: string, otherwise: string): string =>
  time === undefined
    ? otherwise
    : `${durationText((Date.parse(now) - Date.parse(time)) / 1000)
        .split(' ', 2)
        .join(' ')} ago`;

export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

export const linkTo = (resource: string): string => `#${new URLSearchParams({ resource })}`;
