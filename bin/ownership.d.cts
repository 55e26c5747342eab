export function whyNotOurs(file: string, trusted?: number): string | undefined;
export function isOurs(file: string): boolean;
