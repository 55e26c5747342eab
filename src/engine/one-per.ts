/** Returns a function that gives each key one object: it is created by the first call, and lives as long as the key. */
export function onePer<K extends object, A extends unknown[], V>(create: (key: K, ...rest: A) => V) {
  const objects = new WeakMap<K, V>();
  return (key: K, ...rest: A): V => {
    const object = objects.get(key) ?? create(key, ...rest);
    objects.set(key, object);
    return object;
  };
}
