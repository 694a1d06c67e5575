/** For a plan in a dialog. It is read when the dialog opens, and does not change while the person reads it. */
import { useEffect, useState } from "preact/hooks";
import { problemOf } from "./api.ts";
import type { Read } from "./use-read.ts";

export function useOnce<T>(ask: () => Promise<T>): Read<T> {
  const [read, setRead] = useState<Read<T>>({});
  const again = (): void =>
    void ask().then(
      (value) => setRead({ value }),
      (error: unknown) => setRead({ problem: problemOf(error), again }),
    );
  useEffect(again, []);
  return read;
}
