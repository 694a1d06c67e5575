/** The actions of Azure's access control that a call needs, by the call's name in the model. */
const ends: Readonly<Record<string, string>> = { GET: "read", PUT: "write", PATCH: "write", DELETE: "delete" };
/** Where the vendor's words are other than the path's; of the vault's own data. */
const special: readonly (readonly [call: RegExp, actions: readonly string[]])[] = [
  [/^a token$/, []],
  [/^GET operation of Microsoft.Compute$/, ["Microsoft.Compute/locations/operations/read"]],
  [/^GET operation of a disk$/, ["Microsoft.Compute/locations/diskOperations/read"]],
  [/^GET operation of Microsoft.Network$/, ["Microsoft.Network/locations/operations/read"]],
  [/^GET \/subscriptions\/\{[^}]+\}$/, ["Microsoft.Resources/subscriptions/read"]],
  [/^GET \/subscriptions\/\{[^}]+\}\/resource[gG]roups\/\{[^}]+\}$/, ["Microsoft.Resources/subscriptions/resourceGroups/read"]],
  [/^GET \/subscriptions\/\{[^}]+\}\/locations$/, ["Microsoft.Resources/subscriptions/locations/read"]],
  [/^GET \/subscriptions\/\{[^}]+\}\/providers\/\{[^}]+\}$/, ["Microsoft.Resources/subscriptions/providers/read"]],
  [/^GET .*\/Microsoft\.Authorization\/permissions$/, ["Microsoft.Authorization/permissions/read"]],
  [/^PUT .*\/resourcegroups\/[^/]+$/, ["Microsoft.Resources/subscriptions/resourceGroups/write"]],
  [/^DELETE .*\/resourcegroups\/[^/]+$/, ["Microsoft.Resources/subscriptions/resourceGroups/delete"]],
  [/\/resources$/, ["Microsoft.Resources/subscriptions/resourceGroups/resources/read"]],
  [/tags\/default$/, ["Microsoft.Resources/tags/write"]],
  [/^GET \/secrets\//, ["Microsoft.KeyVault/vaults/secrets/getSecret/action"]],
  [/^GET \/certificates/, ["Microsoft.KeyVault/vaults/certificates/read"]],
  [/^DELETE \/certificates/, ["Microsoft.KeyVault/vaults/certificates/delete"]],
  [/^POST \/certificates\/.*\/create$/, ["Microsoft.KeyVault/vaults/certificates/create/action"]],
  [/^POST \/certificates\/.*\/import$/, ["Microsoft.KeyVault/vaults/certificates/import/action"]],
];
/** What is evaluated beside a call: everything that a new machine, or a pool's new address, is tied to. Unchecked. */
const implied: readonly (readonly [call: RegExp, actions: readonly string[]])[] = [
  [
    /^PUT .*\/virtualMachines\/\{[^}]+\}$/,
    [
      "Microsoft.Compute/disks/write",
      ...["networkInterfaces/join/action", "networkInterfaces/write", "networkSecurityGroups/join/action"].map(
        (part) => `Microsoft.Network/${part}`,
      ),
      ...["publicIPAddresses/join/action", "publicIPAddresses/write", "virtualNetworks/subnets/join/action"].map(
        (part) => `Microsoft.Network/${part}`,
      ),
      "Microsoft.ManagedIdentity/userAssignedIdentities/assign/action",
    ],
  ],
  [/\/attachDetachDataDisks$/, ["Microsoft.Compute/disks/write"]],
  // What was made with the machine goes with it.
  [
    /^DELETE .*\/virtualMachines\/\{[^}]+\}$/,
    [
      "Microsoft.Compute/disks/delete",
      "Microsoft.Network/networkInterfaces/delete",
      "Microsoft.Network/publicIPAddresses/delete",
    ],
  ],
  [
    /^PUT .*\/loadBalancers\/[^/]+$/,
    ["Microsoft.Network/publicIPAddresses/join/action", "Microsoft.Network/virtualNetworks/joinLoadBalancer/action"],
  ],
  [/^PUT .*\/backendAddressPools\//, ["Microsoft.Network/virtualNetworks/joinLoadBalancer/action"]],
];

/** "GET …/providers/Microsoft.Compute/disks/{diskName}" is Microsoft.Compute/disks/read; a POST's last word is its verb. */
export function actionsOf(call: string): readonly string[] {
  const found = special.find(([pattern]) => pattern.test(call));
  if (found !== undefined) return found[1];
  const [method = "", path = ""] = call.split(" ");
  const below = path.split("/providers/").at(-1) ?? "";
  const [space = "", ...parts] = below.split("/");
  // Names stand after their types; some are written out.
  const types = parts.filter((_, at) => at % 2 === 0);
  const verb = method === "POST" ? `${types.pop() ?? ""}/action` : (ends[method] ?? "");
  const others = implied.flatMap(([pattern, actions]) => (pattern.test(call) ? actions : []));
  return [[space, ...types, verb].join("/"), ...others];
}
