const IDENTITY = ['name', 'peer-node-id', 'volume', 'local', 'peer'];

/** What a program knows that has read these lines of `drbdsetup events2`: the fields of each object. */
export function replayEvents(text: string): Record<string, Record<string, string>> {
  const objects: Record<string, Record<string, string>> = {};
  for (const line of text.split('\n')) {
    const [action = '', kind = '', ...words] = line.split(' ');
    if (kind === '-' || !['exists', 'create', 'change', 'destroy'].includes(action)) continue;
    const fields = Object.fromEntries(words.map((word) => word.split(/:(.*)/)));
    const key = [kind, ...IDENTITY.flatMap((name) => fields[name] ?? [])].join(' ');
    if (action !== 'destroy') objects[key] = { ...objects[key], ...fields };
    else
      for (const [other, { name }] of Object.entries(objects))
        if (other === key || (kind === 'resource' && name === fields.name)) delete objects[other];
  }
  return objects;
}

/** Where a reader's knowledge differs from the output of `events2 --now`. */
export function staleFacts(followed: string, now: string): string[] {
  const [known, real] = [replayEvents(followed), replayEvents(now)];
  const wrong = Object.entries(real).flatMap(([key, fields]) =>
    Object.entries(fields)
      .filter(([name, value]) => known[key]?.[name] !== value)
      .map(([name, value]) => `${key}: ${name} is ${value}, not ${known[key]?.[name]}`),
  );
  return [
    ...wrong,
    ...Object.keys(known)
      .filter((key) => !(key in real))
      .map((key) => `${key} is gone`),
  ];
}
