/** Secrets by name, with what uses them. No route gives a value, so the page can set one and never show one. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { StoreShown } from "@aether/core/internal/workloads/secret-store/routes";
import { purposeOf } from "@aether/core/internal/workloads/secret/names";
import type { SecretListed, SecretShown } from "@aether/core/internal/workloads/secret/routes";
import { call, refusal, request } from "../data/api.ts";
import { href } from "../data/navigation.ts";
import { isPast, mayChange, state as page } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action, type Running } from "../parts/action.tsx";
import { Callout, Card, Command, Empty, Facts, Heading, Loaded, Status, ThingLink, Time } from "../parts/basics.tsx";
import { Check, Field, Select, type Answers } from "../parts/form.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { base64Of } from "../text/bytes.ts";
import { aether } from "../text/command.ts";
import { cut } from "../text/words.ts";

type List = { readonly secrets: readonly SecretListed[] };

const nouns = ["secret", "workload", "certificate"];
const bytesMax = 64 * 1_024;
const namePattern = String.raw`\s*(?!(.*\/)?\.\.?(\/|\s*$))[\w.\-]+(\/[\w.\-]+)*\s*`;
const tones = { ready: "good", unreadable: "bad", removed: "idle" } as const;

/** A session changes none of those that members use themselves. A tenant's names lie in its own folder. */
const isOfMembers = (name: string): boolean => page.session?.tenant == null && purposeOf(name) !== undefined;
const ofMembersText = "Members use this secret themselves, so only the command line changes it.";

export const view: View = {
  List: Secrets,
  One: Secret,
  search: async () => [
    { kind: "Action", name: "Set a secret", to: { view: "secrets" }, button: "Set a secret" },
    ...(await call<List>(`${apiPaths.secrets.list}?consistency=stale`)).secrets.map(({ name }) => ({
      kind: "Secret",
      name,
      to: { view: "secrets", id: name },
      actions: isOfMembers(name) ? [] : ["Set a new value"],
    })),
  ],
};

/** Their routes need the member's keys, and so have no past. */
const NoPast = () => (
  <div class="card">
    <Empty>
      Secrets are not shown in the past. <a href={href({ view: "log", query: { q: "secret" } })}>The log has their changes.</a>
    </Empty>
  </div>
);

const User = ({ of }: { readonly of: string }) =>
  of.startsWith("workload ") ? <ThingLink thing={of.replace(" ", "/")} /> : <>{of}</>;

function Secrets() {
  const read = useWorld<List>(isPast() ? null : apiPaths.secrets.list, nouns);
  return (
    <>
      <Heading title="Secrets">
        <Search label="Filter secrets" />
        <SetSecret known={read.value?.secrets ?? []} />
      </Heading>
      {isPast() ? (
        <NoPast />
      ) : (
        <div class="card">
          <Loaded read={read}>
            {({ secrets }) => (
              <Table
                label="Secrets"
                rows={matching(secrets, ({ name, usedBy, changedBy }) => [name, changedBy, ...usedBy])}
                keyOf={({ name }) => name}
                empty={secrets.length === 0 ? <Empty>There are no secrets.</Empty> : null}
                columns={{
                  Secret: ({ name }) => <ThingLink thing={`secret/${name}`} />,
                  State: ({ state }) => <Status of={state} tone={tones[state]} />,
                  "Used by": ({ usedBy }) =>
                    usedBy.length === 0 ? (
                      <span class="quiet">nothing</span>
                    ) : (
                      [
                        usedBy.slice(0, 3).map((user, at) => [at > 0 && ", ", <User of={user} />]),
                        usedBy.length > 3 && ` and ${usedBy.length - 3} more`,
                      ]
                    ),
                  Revision: ({ revision }) => revision,
                  Changed: ({ changedAt }) => <Time at={changedAt} />,
                  By: ({ changedBy }) => changedBy,
                }}
              />
            )}
          </Loaded>
        </div>
      )}
      <Stores />
    </>
  );
}

function Stores() {
  const stores = useWorld<{ readonly stores: readonly StoreShown[] }>(apiPaths.secretStores.list, ["secret-store"]).value?.stores;
  return !stores?.length ? null : (
    <Card title="Outside stores">
      <Table
        label="Secret stores"
        rows={stores}
        columns={{ Store: ({ name }) => name, "Has the secrets below": ({ prefix }) => <code>{prefix}</code> }}
      />
    </Card>
  );
}

function Secret({ id }: { readonly id: string }) {
  const read = useWorld<SecretShown>(isPast() ? null : apiPaths.secrets.get(id), nouns);
  const secret = isPast() ? undefined : read.value;
  const isAbsent = secret?.state === "removed" || read.problem?.reason === "not_found";
  return (
    <>
      <Heading title={id} status={secret && <Status of={secret.state} tone={tones[secret.state]} />}>
        {(secret ?? isAbsent) && !isOfMembers(id) && (
          <SetSecret name={id} known={secret === undefined || isAbsent ? [] : [secret]} />
        )}
        {secret && !isAbsent && !isOfMembers(id) && secret.usedBy.length === 0 && (
          <Action
            label="Remove"
            question={`Remove ${id}?`}
            kind="danger"
            command={aether`secret remove ${id}`}
            path={apiPaths.secrets.remove(id)}
            method="DELETE"
            done={`${id} is removed.`}
          >
            <p>Nothing uses it. Its value cannot be read back first.</p>
          </Action>
        )}
      </Heading>
      {isOfMembers(id) && mayChange() && (
        <Callout tone="idle" text={ofMembersText}>
          <Command text={aether`secret set ${id} -`} />
        </Callout>
      )}
      {isPast() ? <NoPast /> : <Loaded read={read}>{(one) => <Details secret={one} />}</Loaded>}
    </>
  );
}

const Details = ({ secret: { name, state, revision, usedBy, onChange, history } }: { readonly secret: SecretShown }) => (
  <>
    {state === "unreadable" && (
      <Callout tone="bad" text="It is sealed under another cluster secret. Set it again, or give that one:">
        <Command text="aether secret reseal -" />
      </Callout>
    )}
    <div class="card">
      <Facts of={{ Value: "never shown", Revision: revision, "In a file": <code>{`\${secrets:${name}}`}</code> }} />
    </div>
    <div class="columns">
      <Card title="Used by">
        <Table
          label="What uses it"
          rows={usedBy}
          empty={<Empty>Nothing uses it.</Empty>}
          columns={{
            User: (user) => <User of={user} />,
            "When it changes": (user) => Object.entries(onChange).find(([workload]) => user === `workload ${workload}`)?.[1],
          }}
        />
      </Card>
      <Card title="History">
        <Table
          label="Changes, the newest first"
          rows={history}
          columns={{
            Revision: (change) => change.revision,
            Change: ({ action, by }) => `${action} by ${by}`,
            When: ({ at }) => <Time at={at} />,
          }}
        />
      </Card>
    </div>
  </>
);

/** The command never has the value: it reads a file, or standard input. */
const sourceOf = ({ from, value }: Answers): string => (from === "file" ? `@${value || "FILE"}` : "-");

const NameField = ({ typed }: { readonly typed: string }) => (
  <Field
    label="Name"
    name="name"
    placeholder="db/password"
    pattern={namePattern}
    hint="Letters, digits and _ . - /"
    fault={isOfMembers(typed) ? ofMembersText : undefined}
    maxLength={256}
    required
  />
);

/** Without `name` it asks for one. */
function SetSecret({ name, known }: { readonly name?: string; readonly known: readonly SecretListed[] }) {
  const nameOf = (answers: Answers): string => name ?? (answers["name"]?.trim() || "NAME");
  const run = async (answers: Answers, { form }: Running): Promise<void> => {
    const value = new FormData(form!).get("value")!;
    // The member would refuse a large file too, but only after the page has read all of it.
    if (typeof value !== "string" && value.size > bytesMax)
      throw refusal({ reason: "too_large", message: "a secret has at most 64 KiB", hint: "choose another file" });
    const bytes = typeof value === "string" ? new TextEncoder().encode(value) : new Uint8Array(await value.arrayBuffer());
    await request(apiPaths.secrets.set(nameOf(answers)), { method: "PUT", body: { base64: base64Of(bytes) } });
  };
  return (
    <Action
      label={name === undefined ? "Set a secret" : "Set a new value"}
      question={name === undefined ? "Set a secret" : `Set ${name}`}
      kind="primary"
      command={(answers) => aether`secret set ${nameOf(answers)} ${sourceOf(answers)}`}
      path={(answers) => apiPaths.secrets.set(nameOf(answers))}
      method="PUT"
      run={run}
      done={(answers) => `${nameOf(answers)} is set.`}
    >
      {(answers) => {
        const old = known.find((secret) => secret.name === nameOf(answers));
        const users = cut(old?.usedBy.join(", ") ?? "", 300);
        return (
          <>
            {name === undefined && <NameField typed={nameOf(answers)} />}
            <Select
              label="Source"
              name="from"
              options={[
                ["text", "Typed or pasted"],
                ["file", "A file"],
              ]}
            />
            {answers["from"] === "file" ? (
              <Field key="file" label="Value" name="value" type="file" required />
            ) : (
              // A password field would drop the line breaks of a pasted key, and make the browser offer to keep the value.
              <div class={answers["shows"] === undefined ? "field masked" : "field"}>
                <Field label="Value" name="value" type="lines" required />
                <Check label="Show what I type" name="shows" />
              </div>
            )}
            {old?.usedBy.some((user) => user.startsWith("the backups ")) && (
              <Callout
                tone="bad"
                text="Backups use it. A repository keeps the password that it was made with, so keep a copy of that."
              />
            )}
            {old !== undefined && (
              <Callout
                tone="warn"
                text={["This replaces its value for good.", users !== "" && ` What uses it may restart: ${users}.`]}
              />
            )}
          </>
        );
      }}
    </Action>
  );
}
