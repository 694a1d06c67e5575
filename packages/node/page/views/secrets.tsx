/**
 * The list of secrets with what uses them, and the page of one. No route returns a value, so the page can set a secret but never show one.
 *
 * What is offered for a secret is decided in this order:
 * 1. In the past no secret is read, because the routes of secrets need the member's keys and so have no past.
 * 2. A secret that members use themselves gets no buttons, only the command that sets it.
 * 3. Any other secret can be set, also one that was removed or has never existed. Access to single applications covers only their own.
 * 4. A secret can be removed only while it exists and nothing uses it. If kept data may need it, the person types its name.
 *
 * Every button is an `Action`, which is not drawn unless `mayChange()`: not for a viewer, in the past, offline or without a quorum.
 */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { matchesPattern } from "@aether/core/internal/kernel/access-rights";
import type { StoreShown } from "@aether/core/internal/workloads/secret-store/routes";
import { purposeOf, secretBytesMax } from "@aether/core/internal/workloads/secret/names";
import type { SecretListed, SecretShown } from "@aether/core/internal/workloads/secret/routes";
import { call, refusal, request } from "../data/api.ts";
import { href } from "../data/navigation.ts";
import { isPast, mayChange, state as pageState } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action, type Running } from "../parts/action.tsx";
import { Callout, Card, Command, Empty, Facts, Heading, Loaded, Status, ThingLink, Time } from "../parts/basics.tsx";
import { Check, Field, Select, type Answers } from "../parts/form.tsx";
import { TypedName } from "../parts/guards.tsx";
import { withQuery } from "../text/place.ts";
import { matching, Search, Table } from "../parts/table.tsx";
import { base64Of } from "../text/bytes.ts";
import { aether } from "../text/command.ts";
import type { Hit } from "../text/search.ts";
import { cut } from "../text/words.ts";

interface SecretList {
  readonly secrets: readonly SecretListed[];
}

/** Secrets are read again when a thing of one of these nouns changes. The cluster file is among the users of secrets. */
const watchedNouns = ["secret", "workload", "certificate", "cluster"];
const stateTones = { ready: "good", unreadable: "bad", removed: "idle" } as const;
const listedUsersMax = 3;
const usersTextCharsMax = 300;
/** Parts of letters, digits and `_ . -` with one `/` between them. No part is `.` or `..`. Spaces around the name pass, and are trimmed. */
const namePattern = String.raw`\s*(?!(.*\/)?\.\.?(\/|\s*$))[\w.\-]+(\/[\w.\-]+)*\s*`;
const usedByMembersText = "Members use this secret themselves, so only the command line changes it.";

export const view: View = { List: Secrets, One: Secret, search };

async function search(): Promise<readonly Hit[]> {
  const { secrets } = await call<SecretList>(`${apiPaths.secrets.list}?consistency=stale`);
  const hits = secrets.map(({ name }) => ({
    kind: "Secret",
    name,
    to: { view: "secrets", id: name },
    actions: isUsedByMembers(name) || isOfOtherApplication(name) ? [] : ["Set a new value"],
  }));
  return [{ kind: "Action", name: "Set a secret", to: { view: "secrets" }, button: "Set a secret" }, ...hits];
}

/**
 * Members use the secrets in some folders themselves, such as `bmc/`, `alerts/` and `vault/` (`purposeOf`), and let no session of the
 * dashboard change those. The names of a tenant lie in the tenant's own folder, so a tenant's `alerts/x` is an ordinary secret.
 */
function isUsedByMembers(name: string): boolean {
  const isTenantSession = pageState.session?.tenant != null;
  return !isTenantSession && purposeOf(name) !== undefined;
}

function isOfOtherApplication(name: string): boolean {
  const applications = pageState.session?.applications;
  if (applications === undefined) return false;
  const [folder = "", rest] = name.split("/");
  return rest === undefined || !applications.some((pattern) => matchesPattern(pattern, folder));
}

const NoPast = () => (
  <div class="card">
    <Empty>
      Secrets are not shown in the past. <a href={href({ view: "log", query: { q: "secret" } })}>The log has their changes.</a>
    </Empty>
  </div>
);

/** The API names the user of a secret in words, such as "workload web" or "the backups of workload db". Only a workload gets a link. */
function User({ of: user, names }: { readonly of: string; readonly names: SecretListed["userNames"] }) {
  const named = names?.[user] ?? user;
  if (!user.startsWith("workload ")) return <>{named}</>;
  return <ThingLink thing={user.replace(" ", "/")}>{named.replace("workload ", "")}</ThingLink>;
}

const nameUsers = ({ usedBy, userNames }: SecretListed): readonly string[] => usedBy.map((user) => userNames?.[user] ?? user);

function Secrets() {
  const read = useWorld<SecretList>(isPast() ? null : apiPaths.secrets.list, watchedNouns);
  return (
    <>
      <Heading title="Secrets">
        <Search label="Filter secrets" />
        <SetSecret existing={read.value?.secrets ?? []} />
      </Heading>
      {isPast() ? (
        <NoPast />
      ) : (
        <div class="card">
          <Loaded read={read}>
            {({ secrets }) => (
              <Table
                label="Secrets"
                rows={matching(secrets, (secret) => [secret.name, secret.changedBy, ...secret.usedBy, ...nameUsers(secret)])}
                keyOf={({ name }) => name}
                // With null, a table whose rows are all filtered out says "Nothing matches."
                empty={secrets.length === 0 ? <Empty>There are no secrets.</Empty> : null}
                columns={{
                  Secret: ({ name }) => <ThingLink thing={`secret/${name}`} />,
                  State: ({ state }) => <Status of={state} tone={stateTones[state]} />,
                  "Used by": (secret) => drawFirstUsers(secret),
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

/** Such as "a, b, c and 2 more". */
function drawFirstUsers({ usedBy: users, userNames }: SecretListed) {
  if (users.length === 0) return <span class="quiet">nothing</span>;
  const listed = users.slice(0, listedUsersMax).map((user, index) => [index > 0 && ", ", <User of={user} names={userNames} />]);
  const unlistedCount = users.length - listedUsersMax;
  return [listed, unlistedCount > 0 && ` and ${unlistedCount} more`];
}

/** The stores outside the cluster. Unlike secrets, they are shown in the past too. Without an answer or a store there is no card. */
function Stores() {
  const read = useWorld<{ readonly stores: readonly StoreShown[] }>(apiPaths.secretStores.list, ["secret-store"]);
  const stores = read.value?.stores ?? [];
  if (stores.length === 0) return null;
  return (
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
  const read = useWorld<SecretShown>(isPast() ? null : apiPaths.secrets.get(id), watchedNouns);
  const secret = isPast() ? undefined : read.value;
  const isReserved = isUsedByMembers(id);
  // A removed secret still has an answer, with its history. While the first answer is awaited, or if that read has failed for another
  // reason than "not_found", the secret is neither absent nor present, and gets no button.
  const isAbsent = secret?.state === "removed" || read.problem?.reason === "not_found";
  const isPresent = secret !== undefined && !isAbsent;
  const isForeign = isOfOtherApplication(id) || secret?.isReadOnly === true;
  const canSet = !isReserved && !isForeign && (isPresent || isAbsent);
  const canRemove = !isReserved && isPresent && secret.usedBy.length === 0;
  const heldBy = secret?.heldBy;
  return (
    <>
      <Heading title={id} status={secret && <Status of={secret.state} tone={stateTones[secret.state]} />}>
        {canSet && <SetSecret name={id} existing={isPresent ? [secret] : []} />}
        {canRemove && (
          <Action
            label="Remove"
            question={`Remove ${id}?`}
            kind="danger"
            command={heldBy === undefined ? aether`secret remove ${id}` : aether`secret remove ${id} --force`}
            path={withQuery(apiPaths.secrets.remove(id), { force: heldBy && "true" })}
            method="DELETE"
            done={`${id} is removed.`}
          >
            <p>Nothing uses it.</p>
            {heldBy !== undefined && (
              <>
                <p>The data in {heldBy.join(", ")} may need it.</p>
                <TypedName name={id} />
              </>
            )}
          </Action>
        )}
      </Heading>
      {isReserved && mayChange() && (
        <Callout tone="idle" text={usedByMembersText}>
          <Command text={aether`secret set ${id} -`} />
        </Callout>
      )}
      {isPast() ? <NoPast /> : <Loaded read={read}>{(loaded) => <Details secret={loaded} />}</Loaded>}
    </>
  );
}

const Details = ({
  secret: { name, state, revision, usedBy, userNames, onChange, history },
}: {
  readonly secret: SecretShown;
}) => (
  <>
    {state === "unreadable" && (
      <Callout tone="bad" text="It is sealed under another cluster secret. Set it again, or give that one:">
        <Command text="aether secret reseal -" />
      </Callout>
    )}
    <div class="card">
      <Facts of={{ Value: "never shown here", Revision: revision, "In a file": <code>{`\${secrets:${name}}`}</code> }} />
    </div>
    <div class="columns">
      <Card title="Used by">
        <Table
          label="What uses it"
          rows={usedBy}
          empty={<Empty>Nothing uses it.</Empty>}
          columns={{
            User: (user) => <User of={user} names={userNames} />,
            "When it changes": (user) => effectOfChange(user, onChange),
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
            When: (change) => <Time at={change.at} />,
          }}
        />
      </Card>
    </div>
  </>
);

/** What a new value does to a running workload: a restart, a signal, or nothing. Undefined for any other user. */
function effectOfChange(user: string, effectsByWorkload: SecretShown["onChange"]): string | undefined {
  const [, effect] = Object.entries(effectsByWorkload).find(([workload]) => user === `workload ${workload}`) ?? [];
  return effect;
}

interface SetSecretProps {
  /** Without a name the dialog asks for one. */
  readonly name?: string;
  /** The dialog warns before it replaces one of these secrets. */
  readonly existing: readonly SecretListed[];
}

/** The button and the dialog that set a secret. A warning in the dialog does not keep anybody from going on. */
function SetSecret({ name, existing }: SetSecretProps) {
  const asksForName = name === undefined;
  // "NAME" stands in the displayed command until a name is typed. The browser submits no form whose name is blank.
  const nameOf = (answers: Answers): string => name ?? (answers["name"]?.trim() || "NAME");
  const run = async (answers: Answers, { form }: Running): Promise<void> => {
    // The value comes from the form itself, because `answers` has only the name of a file.
    const value = new FormData(form!).get("value")!;
    const bytes = typeof value === "string" ? new TextEncoder().encode(value) : await readSecretFile(value);
    await request(apiPaths.secrets.set(nameOf(answers)), { method: "PUT", body: { base64: base64Of(bytes) } });
  };
  return (
    <Action
      label={asksForName ? "Set a secret" : "Set a new value"}
      question={asksForName ? "Set a secret" : `Set ${name}`}
      kind="primary"
      command={(answers) => aether`secret set ${nameOf(answers)} ${sourceArgument(answers)}`}
      path={(answers) => apiPaths.secrets.set(nameOf(answers))}
      method="PUT"
      run={run}
      done={(answers) => `${nameOf(answers)} is set.`}
    >
      {(answers) => {
        const replaced = existing.find((secret) => secret.name === nameOf(answers));
        const isBackupPassword = replaced?.usedBy.some((user) => /^the (?:backups|default backup) /.test(user));
        return (
          <>
            {asksForName && <NameField typed={nameOf(answers)} />}
            <Select
              label="Source"
              name="from"
              options={[
                ["text", "Typed or pasted"],
                ["file", "A file"],
              ]}
            />
            {drawValueField(answers)}
            {isBackupPassword && (
              <Callout
                tone="bad"
                text="Backups use it. A repository keeps the password that it was made with, so keep a copy of that."
              />
            )}
            {replaced !== undefined && drawReplacementWarning(replaced)}
          </>
        );
      }}
    </Action>
  );
}

/**
 * Refuses a file of more than 64 KiB before any request. The member would refuse it too, but only after the page had read all of it.
 * The size of a typed value is left to the member.
 */
async function readSecretFile(file: File): Promise<Uint8Array> {
  if (file.size > secretBytesMax)
    throw refusal({ reason: "too_large", message: "a secret has at most 64 KiB", hint: "choose another file" });
  return new Uint8Array(await file.arrayBuffer());
}

/** The displayed command never contains the value: it reads a file (`@FILE`), or standard input (`-`). */
const sourceArgument = ({ from, value: fileName }: Answers): string => (from === "file" ? `@${fileName || "FILE"}` : "-");

/** A name that members use is marked as wrong. The form can be submitted all the same, and then the member refuses it. */
const NameField = ({ typed }: { readonly typed: string }) => (
  <Field
    label="Name"
    name="name"
    placeholder="db/password"
    pattern={namePattern}
    hint="Letters, digits and _ . - /"
    fault={isUsedByMembers(typed) ? usedByMembersText : undefined}
    maxLength={256}
    required
  />
);

function drawValueField(answers: Answers) {
  if (answers["from"] === "file") return <Field key="file" label="Value" name="value" type="file" required />;
  // A style masks the text. A password field would drop the line breaks of a pasted key, and make the browser offer to keep the value.
  const isMasked = answers["shows"] === undefined;
  return (
    <div class={isMasked ? "field masked" : "field"}>
      <Field label="Value" name="value" type="lines" required />
      <Check label="Show what I type" name="shows" />
    </div>
  );
}

function drawReplacementWarning(secret: SecretListed) {
  const users = cut(nameUsers(secret).join(", "), usersTextCharsMax);
  return (
    <Callout tone="warn" text={["This replaces its value for good.", users !== "" && ` What uses it may restart: ${users}.`]} />
  );
}
