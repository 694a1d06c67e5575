/** Saves the whole logs of instances as one file, one after the other and byte for byte. */
import type { InstanceShown } from "@aether/core/internal/workloads/workload/shapes";
import { useEffect, useRef, useState } from "preact/hooks";
import { readLog } from "../data/logs.ts";
import { update, type Problem } from "../data/state.ts";
import { aether } from "../text/command.ts";
import { counted, sizeText } from "../text/words.ts";
import { ownerName } from "@aether/core/internal/workloads/names/words";

/** The file is put together in the browser's memory. */
const bytesMax = 256 * 2 ** 20;

export function Download({ name, instances }: { readonly name: string; readonly instances: readonly InstanceShown[] }) {
  const [done, setDone] = useState<number | null>(null);
  const stop = useRef<() => void>(Boolean);
  useEffect(() => () => stop.current(), []);
  const { workload, name: first } = instances[0]!;
  const command = aether`logs ${ownerName(workload, instances[0]!)} --instance ${instances.length > 1 ? null : first.slice(workload.length + 1)}`;
  const download = async (): Promise<void> => {
    const parts: BlobPart[] = [];
    let bytes = 0;
    let missing = 0;
    const onBytes = (more: Uint8Array<ArrayBuffer>): void => {
      bytes += more.length;
      if (bytes <= bytesMax) parts.push(more);
    };
    for (const [at, instance] of instances.entries()) {
      setDone(at);
      if (instances.length > 1) parts.push(`${at === 0 ? "" : "\n"}==> ${instance.name} on ${instance.node} <==\n`);
      const problem = await new Promise<Problem | null>((onEnd) => {
        stop.current = readLog(instance, { follow: false, onBytes, onEnd });
      });
      if (problem !== null) parts.push(`\n[aether: this log is incomplete: ${problem.message}]\n`);
      if (problem !== null) missing++;
      if (bytes > bytesMax) break;
    }
    setDone(null);
    if (bytes > bytesMax)
      return update({
        notice: { text: `These logs have more than ${sizeText(bytesMax)}. Choose an instance.`, command, tone: "bad" },
      });
    const file = `${name.replace("/", "-")}.log`;
    save(file, new Blob(parts, { type: "text/plain" }));
    const text = `${file} is saved.${missing > 0 ? ` It lacks output of ${counted(missing, "instance")}.` : ""}`;
    update({ notice: { text, command, tone: missing > 0 ? "bad" : "good" } });
  };
  const cancel = (): void => {
    stop.current();
    setDone(null);
  };
  return (
    <button title={command} onClick={() => (done === null ? void download() : cancel())}>
      {done === null ? "Download" : `Cancel the download (${done} of ${instances.length})`}
    </button>
  );
}

function save(name: string, blob: Blob): void {
  const href = URL.createObjectURL(blob);
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
