// Combines the requests that rows make as they appear into a few calls.

interface Waiting<K, V> {
  key: K;
  signal: AbortSignal;
  resolve(value: V | undefined): void;
  reject(error: unknown): void;
}

export interface BatchOptions<K, V> {
  /** Nothing is loaded until no request has arrived for this long, so scrolling sends nothing. */
  quietMs: number;
  size: number;
  /** Returns one value per key, in order. */
  load(keys: K[]): Promise<V[]>;
}

export function createBatcher<K, V>({ quietMs, size, load }: BatchOptions<K, V>) {
  let waiting: Waiting<K, V>[] = [];
  let timer: ReturnType<typeof setTimeout> | undefined;
  let loading = false;

  async function flush(): Promise<void> {
    if (loading) return;
    for (const { signal, reject } of waiting) if (signal.aborted) reject(signal.reason);
    waiting = waiting.filter(({ signal }) => !signal.aborted);
    const batch = waiting.splice(0, size);
    if (batch.length === 0) return;
    loading = true;
    try {
      const values = await load(batch.map(({ key }) => key));
      for (const [index, { resolve }] of batch.entries()) resolve(values[index]);
    } catch (error) {
      for (const { reject } of batch) reject(error);
    }
    loading = false;
    if (timer === undefined) await flush();
  }

  return (key: K, signal: AbortSignal) =>
    new Promise<V | undefined>((resolve, reject) => {
      waiting.push({ key, signal, resolve, reject });
      clearTimeout(timer);
      timer = setTimeout(() => {
        timer = undefined;
        void flush();
      }, quietMs);
    });
}
