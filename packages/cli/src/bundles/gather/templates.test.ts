import { readSpec, type Role } from "@aether/core/internal/bundles/spec/read-spec";
import { expect, it } from "vitest";
import { specHead, Workshop } from "../build/testing/workshop.ts";
import { mergeTemplates } from "./templates.ts";

function merge(files: Readonly<Record<string, string>>) {
  const shop = new Workshop(Object.fromEntries(Object.entries(files).map(([name, text]) => [`templates/${name}`, text])));
  const own = "files: [{path: /etc/profile.d/own.sh, content: spec}]";
  const { spec } = readSpec(
    `${specHead()}${own}\ntemplates_dir: templates\nos_tuning: {sysctl: {vm.swappiness: 1}}`,
    "gnb",
  ) as Role;
  return mergeTemplates(spec, { locate: (path) => shop.path(path) });
}

it("templates become entries of their sections, in which the spec and later files win", async () => {
  expect(
    await merge({
      ".gitkeep": "",
      "sshd_config.d/10-ops.conf": "Match User {{.OnrampUser}}\r\n",
      "sudoers.d/ops.tmpl": "{{ .OnrampUser }} ALL=(root) /bin/true\n",
      "udev.rules.d/radio.rules": "# none\n",
      "sysctl.d/10-a.conf": "# limits\nfs.file-max = 1\nvm.swappiness=60\n",
      "sysctl.d/20-b.conf": "fs.file-max=2\n",
      "profile.d/own.sh": "template",
      "profile.d/site.sh": "umask 027\n",
    }),
  ).toMatchObject({
    ssh: { drop_ins: { "10-ops.conf": "Match User aether\n" } },
    sudoers: { drop_ins: { ops: "aether ALL=(root) /bin/true\n" } },
    udev: { rules: { "radio.rules": "# none\n" } },
    os_tuning: { sysctl: { "fs.file-max": "2", "vm.swappiness": "1" } },
    files: [{ content: "spec" }, { path: "/etc/profile.d/site.sh", content: "umask 027\n" }],
  });
});

it.each([
  ["cron.d/job", "", "has no place on a host"],
  ["sudoers.d/a", "{{.Hostname}}", "has {{.Hostname}}"],
  ["sysctl.d/a.conf", "fs.file-max", "cannot be used"],
])("the template %s is refused by name", async (name, text, why) => {
  await expect(merge({ [name]: text })).rejects.toThrow(`${name} ${why}`);
});
