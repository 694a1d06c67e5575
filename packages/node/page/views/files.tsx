/** The files of an instance: its folders, downloads and uploads. Of one that does not run, the volumes can be downloaded. */
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { problemOf } from "../data/api.ts";
import { href } from "../data/navigation.ts";
import { state, type Problem } from "../data/state.ts";
import type { View } from "../data/views.ts";
import { download, listFolder, upload, type Target, type Watch } from "../parts/access/copies.ts";
import { accessActions, AccessLink, InstancePage } from "../parts/access/instance-page.tsx";
import { Callout, Card, Empty, Failure, Loaded, Time } from "../parts/basics.tsx";
import { Table } from "../parts/table.tsx";
import { filesMax, joinPath, type Listing } from "../text/files.ts";
import { numberText, shellWord, sizeText } from "../text/words.ts";

const pathShown = (): string => state.place.query["path"] || ".";

export const view: View = {
  One: ({ id }) => (
    <InstancePage
      way="files"
      id={id}
      command={(instance) => `aether workload cp ${shellWord(`${instance}:${pathShown()}`)} .`}
      atRest={({ spec }, name) => (
        <AtRest target={{ workload: id, placement: name, atRest: true }} paths={spec.template.volumes.map(({ path }) => path)} />
      )}
    >
      {({ name, placement }) => (
        <Folder key={placement} target={{ workload: id, placement }} instance={name} path={pathShown()} />
      )}
    </InstancePage>
  ),
  actionsOn: (hit) => accessActions("files", hit),
  slots: { "workload.tools": (props) => <AccessLink way="files" {...props} /> },
};

/** One copy at a time, with its progress. It ends when the view is left. */
function useCopy() {
  const [copy, setCopy] = useState<{ readonly text: string; readonly end?: AbortController; readonly problem?: Problem } | null>(
    null,
  );
  useEffect(() => () => copy?.end?.abort(), [copy?.end]);
  const start = async (what: string, done: string, run: (watch: Watch) => Promise<void>): Promise<void> => {
    if (copy?.end !== undefined) return;
    const end = new AbortController();
    setCopy({ text: `${what}…`, end });
    try {
      await run({
        signal: end.signal,
        onBytes: (bytes) => setCopy((old) => (old?.end === end ? { text: `${what}: ${sizeText(bytes)}`, end } : old)),
      });
      setCopy({ text: done });
    } catch (error) {
      setCopy(end.signal.aborted ? null : { text: what, problem: problemOf(error) });
    }
  };
  const progress = (
    <div role="status" aria-busy={copy?.end !== undefined}>
      {copy?.problem !== undefined && (
        <Failure problem={{ ...copy.problem, message: `${copy.text} failed: ${copy.problem.message}` }} />
      )}
      {copy !== null && copy.problem === undefined && (
        <Callout tone={copy.end === undefined ? "good" : "busy"} text={copy.text}>
          {copy.end !== undefined && <button onClick={() => copy.end?.abort()}>Cancel</button>}
        </Callout>
      )}
    </div>
  );
  const downloadButton = (target: Target, path: string, name: string) => (
    <button onClick={() => void start(`Downloading ${name}`, `${name} is downloaded.`, (watch) => download(target, path, watch))}>
      Download<span class="unseen"> {name}</span>
    </button>
  );
  return { start, progress, downloadButton };
}

function Folder({ target, instance, path }: { readonly target: Target; readonly instance: string; readonly path: string }) {
  const [read, setRead] = useState<{ readonly value?: Listing; readonly problem?: Problem }>({});
  const [round, setRound] = useState(0);
  const [replacing, setReplacing] = useState<File | null>(null);
  const { start, progress, downloadButton } = useCopy();
  const chooser = useRef<HTMLInputElement>(null);
  const again = (): void => setRound((old) => old + 1);
  useEffect(() => {
    const end = new AbortController();
    setRead({});
    setReplacing(null);
    listFolder(target, path, end).then(
      (value) => end.signal.aborted || setRead({ value }),
      (error: unknown) => end.signal.aborted || setRead({ problem: problemOf(error) }),
    );
    return () => end.abort();
  }, [path, round]);
  const to = (folder: string): string => href({ view: "files", id: target.workload, query: { instance, path: folder } });
  const send = (file: File): void => {
    setReplacing(null);
    void start(`Uploading ${file.name}`, `${file.name} is uploaded.`, (watch) =>
      upload(target, read.value!.path, file, watch).then(again),
    );
  };
  const choose = (): void => {
    const [file] = chooser.current!.files ?? [];
    chooser.current!.value = "";
    if (file !== undefined)
      (read.value!.isCut || read.value!.files.some(({ name }) => name === file.name) ? setReplacing : send)(file);
  };
  return (
    <>
      {progress}
      {replacing !== null && (
        <div role="alert">
          <Callout tone="warn" text={`The upload replaces any file ${replacing.name} in this folder.`}>
            <button onClick={() => setReplacing(null)}>Cancel</button>
            <button class="danger" onClick={() => send(replacing)}>
              Replace
            </button>
          </Callout>
        </div>
      )}
      <section class="card files" aria-label="Files">
        <header>
          <Crumbs path={read.value?.path ?? path} to={to} />
          <div class="tools">
            <button onClick={again}>Refresh</button>
            {read.value !== undefined && <button onClick={() => chooser.current!.click()}>Upload a file…</button>}
            <input ref={chooser} type="file" hidden onChange={choose} />
          </div>
        </header>
        <Loaded read={{ ...read, again }}>
          {(listing) => <Lines listing={listing} to={to} button={(file, name) => downloadButton(target, file, name)} />}
        </Loaded>
      </section>
    </>
  );
}

interface LinesProps {
  readonly listing: Listing;
  readonly to: (folder: string) => string;
  readonly button: (path: string, name: string) => ComponentChildren;
}

const Lines = ({ listing: { path, files, isCut }, to, button }: LinesProps) => (
  <>
    <Table
      label={`Files in ${path}`}
      rows={files}
      keyOf={({ name }) => name}
      empty={<Empty>This folder is empty.</Empty>}
      columns={{
        Name: ({ name, isFolder }) => (isFolder ? <a href={to(joinPath(path, name))}>{name}/</a> : name),
        Size: ({ size, isFolder }) => !isFolder && size !== null && sizeText(size),
        Changed: ({ changedAt }) => changedAt !== null && <Time at={changedAt} exact />,
        Copy: ({ name }) => button(joinPath(path, name), name),
      }}
    />
    {isCut && <p class="more">Only the first {numberText(filesMax)} are listed.</p>}
  </>
);

function Crumbs({ path, to }: { readonly path: string; readonly to: (folder: string) => string }) {
  const parts = path.startsWith("/") ? path.split("/").filter(Boolean) : [];
  return (
    <nav aria-label="Folder">
      <a href={to("/")} aria-label="The root folder">
        /
      </a>
      {parts.map((part, at) => (
        <a key={at} href={to(`/${parts.slice(0, at + 1).join("/")}`)} aria-current={at === parts.length - 1}>
          {part}/
        </a>
      ))}
    </nav>
  );
}

function AtRest({ target, paths }: { readonly target: Target; readonly paths: readonly string[] }) {
  const { progress, downloadButton } = useCopy();
  return (
    <>
      {progress}
      <Card title={`${target.placement} is not running, so only its volumes can be downloaded`}>
        <Table
          label="Volumes"
          rows={paths}
          empty={<Empty>It has no volume.</Empty>}
          columns={{ Path: (path) => path, Copy: (path) => downloadButton(target, path, path) }}
        />
      </Card>
    </>
  );
}
