/** The component `service_account`. It adds and corrects, and never deletes a user or takes one out of a group. */
import { serviceAccountSettings, type Account } from "@aether/core/internal/bundles/components/service-account";
import {
  isPerson,
  listGroupsOf,
  readGroups,
  readPasswordState,
  readUsers,
  refusesLogin,
  type User,
} from "../launcher/accounts.ts";
import type { LauncherHost, Planner, Step, Words } from "../launcher/component.ts";
import { LauncherFault } from "../launcher/events.ts";
import { runChecked } from "../launcher/host.ts";
import { planEach, readSettings } from "../launcher/steps.ts";

const noLogin = "/usr/sbin/nologin";
const noWayBack = "files may come to belong to it, so it is never deleted";

export const planServiceAccount: Planner = async (component, host) => {
  const { accounts } = readSettings(serviceAccountSettings, component);
  const users = await readUsers(host.root);
  const groups = (await readGroups(host.root)).map(({ name }) => name);
  const find = (account: Account): User | undefined => users.find(({ name }) => name === account.name);
  const absent = accounts.filter((account) => find(account) === undefined);
  const named = new Set(accounts.flatMap((account) => account.groups ?? []));
  const newGroups = [...named].filter((name) => !groups.includes(name));
  const create = (text: string, words: Words): Step => ({ text, noWayBack, apply: () => run(host, words) });
  return [
    ...newGroups.map((name) => create(`the group ${name} is missing: create it`, ["groupadd", "--system", name])),
    ...absent.map((account) => {
      const hasGroup = [...groups, ...newGroups].includes(account.name);
      return create(`the user ${account.name} is missing: create it`, userAddWords(account, hasGroup));
    }),
    ...(await planEach(accounts, (account) => planCorrections(host, account, find(account)))),
    ...(await planEach(accounts, (account) => planPassword(host, account))),
  ];
};

const run = async (host: LauncherHost, words: Words, input = ""): Promise<void> =>
  void (await runChecked(host, words, { input }));

const userAddWords = ({ name, login = false, home, shell, groups = [] }: Account, hasGroup: boolean): Words => [
  "useradd",
  ...(login ? [] : ["--system"]),
  ...(hasGroup ? ["--gid", name] : ["--user-group"]),
  ...(login || home !== undefined ? ["--create-home"] : ["--no-create-home"]),
  `--home-dir=${home ?? (login ? `/home/${name}` : "/nonexistent")}`,
  `--shell=${shell ?? (login ? "/bin/bash" : noLogin)}`,
  ...(groups.length > 0 ? [`--groups=${groups.join(",")}`] : []),
  name,
];

async function planCorrections(host: LauncherHost, account: Account, user: User | undefined): Promise<readonly Step[]> {
  if (user === undefined) return [];
  const { name } = user;
  const correct = (text: string, words: Words, back: Words): Step => ({
    text,
    apply: (change) => change.undo(back).then(() => run(host, words)),
  });
  const steps: Step[] = [];
  // A person's account of the same name may be the operator's only way in.
  const shell = account.shell ?? (account.login === true || isPerson(user) ? user.shell : noLogin);
  if (shell !== user.shell) {
    if (isPerson(user) && (refusesLogin(shell) || (await host.inspect(shell)) === null))
      throw new LauncherFault("component", `the shell ${shell} would lock ${name} out`, "name another user or shell in the spec");
    const text = `${name} has the shell ${user.shell}: set it to ${shell}`;
    steps.push(correct(text, ["usermod", `--shell=${shell}`, name], ["usermod", `--shell=${user.shell}`, name]));
  }
  const member = await listGroupsOf(host.root, user);
  for (const group of (account.groups ?? []).filter((one) => !member.includes(one)))
    steps.push(
      correct(`${name} is not in the group ${group}: add it`, ["gpasswd", "-a", name, group], ["gpasswd", "-d", name, group]),
    );
  if ((account.login === true || account.home === user.home) && (await host.inspect(user.home)) === null) {
    const make: Words = ["install", "-d", "-m", "0750", "-o", `${user.uid}`, "-g", `${user.gid}`, user.home];
    steps.push(correct(`${user.home} is missing: make it`, make, ["rmdir", "--ignore-fail-on-non-empty", user.home]));
  }
  return steps;
}

/** Only the first one: a password that somebody has changed or locked stays so. */
async function planPassword(host: LauncherHost, { name, password_from: input }: Account): Promise<readonly Step[]> {
  const password = input === undefined ? undefined : host.inputs[input];
  if (password === undefined || (await readPasswordState(host.root, name)) !== "none") return [];
  // chpasswd would read a second line as the password of another user.
  if (!/^\P{Cc}+$/u.test(password)) throw new LauncherFault("component", `${input} is not one line of text`, "correct its file");
  const apply: Step["apply"] = async (change) => {
    await change.undo(["usermod", "--password=!", name]);
    await run(host, ["chpasswd"], `${name}:${password}\n`);
  };
  return [{ text: `${name} has no password: set it from ${input}`, apply }];
}
