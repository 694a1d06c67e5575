import { callName } from "../testing/azure/call-name.ts";
import { azureSpec, makeAzureWorld, noFaults } from "../testing/azure/world.ts";
import { droppedFields } from "../testing/dropped-fields.ts";
import { balancerStory, diskStory, infrastructureStory, machineStory, preflightStory } from "../testing/field-stories.ts";

function withoutGroup() {
  const world = makeAzureWorld();
  return { fake: world.fake, provider: world.client(noFaults, { resourceGroup: "new" }) };
}

droppedFields("Azure", {
  callOf: ({ method, url }) => callName(method, url.pathname),
  stories: {
    preflight: preflightStory(makeAzureWorld),
    machine: machineStory(makeAzureWorld, azureSpec("n1")),
    disk: diskStory(makeAzureWorld, azureSpec("n1")),
    infrastructure: infrastructureStory(withoutGroup),
    balancer: balancerStory(makeAzureWorld, azureSpec("n1")),
  },
  needed: [
    // What identifies an object, and what holds its other fields.
    /[ .](value|id|name|properties)$/,
    / (access_token|expires_in|status)$/,
    /virtualMachines.*\.(vmId|provisioningState|timeCreated|instanceView(\.statuses(\.code)?)?)$/,
    /virtualMachines\/\{name\} tags$/,
    /\.storageProfile(\.dataDisks(\.lun|\.managedDisk)?)?$/,
    /^GET disks.*[ .](location|diskSizeGB)$/,
    /permissions value\.actions$/,
    /virtualNetworks.* (location|properties\.subnets)$/,
    /\.securityRules\.properties\.(priority|access|direction|protocol)$/,
    /backendAddressPools.*etag$/,
    /\.(principalId|ipAddress)$/,
  ],
  absentWhenEmpty: [
    // A stranger's object has no tags.
    /^(?!GET virtualMachines).* (value\.)?tags$/,
    // A data disk has no system, and a detached one no machine.
    /^GET disks.*[ .](osType|managedBy)$/,
    // A machine that is being made has no addresses yet, and callers wait for them.
    /\.networkProfile(\.networkInterfaces)?$/,
    /\.ipConfigurations(\.properties(\.privateIPAddress|\.publicIPAddress(\.properties(\.ipAddress)?)?)?)?$/,
    /publicIPAddresses value\.properties\.ipAddress$/,
  ],
});
