/** Files with a marked value in every place that viewers may not read. */
import type { Texts } from "./files.ts";

export const markPattern = /marked-[\w-]+/g;

/** `mark` gives the value for a place. It must match {@link markPattern}. `image` names the artifact that the machine boots. */
export const markedFiles = (mark: (place: string) => string, image: string): Texts => ({
  "shop.toml": `name = "shop"
environment = { SHARED = "${mark("shared")}" }
[[services]]
name = "web"
command = ["serve", "--key", "${mark("argument")}", "\${ports:http}"]
ports = [{ name = "http" }]
environment = { DSN = "Host=db;Password=${mark("variable")}", KEY = "\${secrets:shop/key}", URL = "pg://u:${mark("url")}@db/\${secrets:shop/key}" }
files = [{ path = "app.conf", content = "${mark("file")}" }]
init = { command = "migrate ${mark("init")}" }
health = { command = ["ping", "${mark("health")}"] }
readiness = { path = "/up/${mark("path")}", headers = { Authorization = "${mark("header")}" } }
stop = { before = "drain ${mark("stop")}" }
volumes = [{ name = "data", path = "data", size = "8MiB" }]
backup = { repository = "/srv/backups", password = "\${secrets:shop/key}", before = "dump ${mark("before")}", after = "rm ${mark("after")}" }
[[jobs]]
name = "report"
schedule = "0 3 * * *"
command = ["report --key ${mark("one-word")}"]
`,
  "db.toml": `image = "registry.example/db@sha256:${"1".repeat(64)}"
args = ["${mark("args")}"]
ports = [{ name = "http", to = 80 }]
readiness = { command = ["ready", "${mark("readiness")}"] }
health = { path = "/?token=${mark("query")}", headers = { Cookie = "${mark("cookie")}" } }
roles = [{ name = "primary", command = ["is", "${mark("role")}"] }, { name = "reader", path = "/${mark("role-path")}" }]
peers = { join = "add \${peers:${mark("peer")}@<address>}", leave = "remove ${mark("leave")}" }
`,
  "pc.toml": `kind = "vm"
engine = "qemu"
image = "${image}"
volumes = [{ name = "root", path = "/", size = "1GiB" }]
cloud_init = { user_data = "#cloud-config\\npassword: ${mark("user-data")}", network_config = "password: ${mark("network")}" }
backup = { repository = "/srv/backups", password = "\${secrets:shop/key}", drill_check = "check ${mark("drill")}" }
`,
  "fleet.toml": `[host_deployments.all]
system = { driver = "nixos", flake = "github:example/fleet/${"3".repeat(40)}", attribute = "worker" }
probes = [{ command = ["check", "${mark("probe")}"] }]
`,
});
