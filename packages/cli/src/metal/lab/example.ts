import { labNetwork, type Wiring } from "./lab-file.ts";
import { productName } from "./qemu-command.ts";

export const systemName = "debian-lab";

/** A fleet file that installs the lab's machines. */
export function exampleFleet({ bond, vlan }: Wiring): string {
  const { subnet, first, last } = labNetwork;
  const network = [
    ...(bond ? ['bond = { mode = "active-backup" }'] : []),
    ...(vlan === null ? [] : [`vlan = ${vlan}`]),
    `static = { subnet = "${subnet}", first = "${first}", last = "${last}" }`,
  ];
  return `# Installs the machines of \`aether lab up\`. Apply it with: aether apply lab.toml

[networks.lab]
${network.join("\n")}

# Each machine has a hard disk and an SSD. The hard disk is not touched.
[disk_policies.lab]
root = { rotational = false }

[profiles.lab]
system = { driver = "image", artifact = "${systemName}" }
disk_policy = "lab"
network = "lab"

[pools.lab]

[classes.lab]
profile = "lab"

# Without \`approval\`, each machine waits for: aether machine approve NAME
[rules.lab]
match = { product = "${productName}", nics = [{ switch = "lab-switch" }] }
name = "lab-{n}"
class = "lab"
pool = "lab"
approval = "automatic"
`;
}
