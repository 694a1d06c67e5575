/**
 * One read at a time for each key. Those who ask meanwhile share the next read, and not the one under way: so no answer is older than its
 * question.
 */
export function shareReads<T>(read: (key: string) => Promise<T>): (key: string) => Promise<T> {
  const reads = new Map<string, { readonly ended: Promise<unknown>; next?: Promise<T> }>();
  return function ask(key: string): Promise<T> {
    const underWay = reads.get(key);
    if (underWay !== undefined) return (underWay.next ??= underWay.ended.then(() => ask(key)));
    const answer = read(key);
    const forget = () => reads.delete(key);
    reads.set(key, { ended: answer.then(forget, forget) });
    return answer;
  };
}
