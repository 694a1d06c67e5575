/** Programs and images that the members store. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { ArtifactSummary } from "@aether/core/internal/workloads/artifact/routes";
import { call } from "../data/api.ts";
import { may } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action, type Running } from "../parts/action.tsx";
import { Empty, Heading, Loaded, Time } from "../parts/basics.tsx";
import { Field, type Answers } from "../parts/form.tsx";
import { rowTools } from "../parts/guards.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { aether } from "../text/command.ts";
import { sizeText } from "../text/words.ts";

interface Listed {
  readonly artifacts: readonly ArtifactSummary[];
}

const versionsOf = ({ artifacts }: Listed) =>
  artifacts
    .flatMap(({ digest, bytes, tags }) => tags.map((tag) => ({ ...tag, digest, bytes, id: `${tag.name}:${tag.version}` })))
    .toSorted((a, b) => b.uploaded - a.uploaded);

function Artifacts() {
  const read = useWorld<Listed>(apiPaths.artifacts.list, ["artifact"]);
  return (
    <>
      <Heading title="Artifacts">
        <Search label="Filter artifacts" />
        <Upload />
      </Heading>
      <div class="card">
        <Loaded read={read}>
          {(listed) => (
            <Table
              label="Artifacts, the newest first"
              rows={matching(versionsOf(listed), ({ id, file, digest }) => [id, file, digest])}
              keyOf={({ id }) => id}
              empty={listed.artifacts.length === 0 ? <Empty>No program or image has been uploaded.</Empty> : null}
              columns={{
                Artifact: ({ id }) => id,
                File: ({ file }) => file,
                Size: ({ bytes }) => sizeText(bytes),
                Digest: ({ digest }) => <code>{digest.slice(7, 19)}</code>,
                Uploaded: ({ uploaded }) => <Time at={uploaded} />,
                Kept: ({ temporary }) => (temporary ? "while it is used" : "until it is removed"),
                Actions: ({ id }) =>
                  rowTools(
                    <Action
                      label="Remove"
                      command={aether`artifact remove ${id}`}
                      method="DELETE"
                      path={apiPaths.artifacts.remove(id)}
                      kind="danger"
                      question={`Remove ${id}?`}
                      done={`${id} is removed.`}
                    >
                      <p>The members delete it. That is refused while a workload uses it.</p>
                    </Action>,
                  ),
              }}
            />
          )}
        </Loaded>
      </div>
    </>
  );
}

async function upload({ name = "", version = "" }: Answers, running: Running): Promise<void> {
  const file = new FormData(running.form!).get("file") as File;
  const { hashFile, uploadFile } = await import("../data/upload.ts");
  await uploadFile(await hashFile(file, file.name, running), running, { name, version });
}

const tagWord = String.raw`[A-Za-z0-9][\w.+~\-]{0,127}`;

const Upload = () => (
  <Action
    id="upload"
    label="Upload"
    kind="primary"
    command={({ file, name, version }) => aether`artifact upload ${file || "FILE"} --name ${name} --version ${version}`}
    path={apiPaths.artifacts.upload("digest")}
    run={upload}
    question="Upload a program or an image"
    done={({ file }) => `${file} is stored.`}
  >
    <Field
      label="File"
      name="file"
      type="file"
      required
      hint="A program, an archive, a container's OCI archive, a disk image or an ISO."
    />
    <Field label="Name" name="name" pattern={tagWord} hint="Empty: from the file's name. Letters, digits and . _ + ~ -" />
    <Field label="Version" name="version" pattern={tagWord} hint="Empty: from the file's name, or else its digest." />
  </Action>
);

export const view: View = {
  List: Artifacts,
  search: async () => [
    ...(may(apiPaths.artifacts.upload("digest"), "POST")
      ? [{ kind: "Action", name: "Upload an artifact or image", to: { view: "artifacts", query: { do: "upload" } } }]
      : []),
    ...versionsOf(await call<Listed>(`${apiPaths.artifacts.list}?consistency=stale`)).map(({ id, file }) => ({
      kind: "Artifact",
      name: id,
      detail: file,
      to: { view: "artifacts", query: { q: id } },
    })),
  ],
};
