import { droppedFields } from "../testing/dropped-fields.ts";
import { balancerStory, infrastructureStory, machineStory, preflightStory } from "../testing/field-stories.ts";
import { hetznerSpec, makeHetznerWorld, networked } from "../testing/hetzner/world.ts";

const spec = hetznerSpec("n1", { machine: networked });

droppedFields("Hetzner", {
  callOf: ({ method, url }) => `${method} ${url.pathname.replaceAll(/\d+/g, "ID")}`,
  stories: {
    preflight: preflightStory(makeHetznerWorld),
    machine: machineStory(makeHetznerWorld, spec),
    infrastructure: infrastructureStory(makeHetznerWorld),
    balancer: balancerStory(makeHetznerWorld, spec),
  },
  needed: [
    // The object or list itself, what identifies an object, and whether a list goes on.
    / \w+(\.(id|name|labels))?$/,
    / meta\.pagination(\.next_page)?$/,
    / actions?\.status$/,
    / servers?\.(status|created|private_net|public_net(\.ipv4(\.ip)?)?)$/,
    / load_balancers\.(targets(\.server\.id)?|private_net|services(\.listen_port)?|public_net(\.ipv4(\.ip)?)?)$/,
    / (networks|placement_groups)\.servers$/,
    // What preflight refuses on.
    /\.(architecture|network_zone|subnets|locations(\.name)?)$/,
  ],
  // A network that is still being attached. The server then has no address, and callers wait for one.
  absentWhenEmpty: [/ servers?\.private_net\.ip$/],
});
