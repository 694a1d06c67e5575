/** Evaluates the policies of a role that was made through the API: each action that a call implies, on each resource that it touches. */
import { account, fits } from "./catalogue.ts";
import type { FakeEc2 } from "./fake.ts";
import { signingNames, type AwsCall } from "./front.ts";
import { pairs, Refused, type Tags } from "./xml-answer.ts";

interface Access {
  readonly action: string;
  readonly resource: string;
  /** The values of condition keys. */
  readonly context?: Tags;
}

interface Statement {
  readonly Action: readonly string[];
  readonly Resource: readonly string[];
  readonly Condition?: { readonly StringEquals: Tags };
}

/** What a caller needs of EC2 for calls of load balancing. Source: "Elastic Load Balancing API permissions" in AWS's user guide. */
export const dependentActions: Readonly<Record<string, readonly string[]>> = {
  CreateLoadBalancer: ["AccountAttributes", "Addresses", "InternetGateways", "SecurityGroups", "Subnets", "Vpcs"].map(toDescribe),
  CreateTargetGroup: ["InternetGateways", "Vpcs"].map(toDescribe),
  RegisterTargets: ["Instances", "InternetGateways", "Subnets", "Vpcs"].map(toDescribe),
  SetSubnets: ["Subnets"].map(toDescribe),
};

function toDescribe(kind: string): string {
  return `ec2:Describe${kind}`;
}

export function authorize(fake: FakeEc2, region: string, call: AwsCall): void {
  if (call.service === "sts") return;
  const roleName = fake.sts.sessions
    .get(call.accessKeyId ?? "")
    ?.role.split("/")
    .at(-1);
  const policies = fake.iam.roles.get(roleName ?? "")?.policies;
  const statements = [...(policies?.values() ?? [])].flatMap(
    (text) => (JSON.parse(text) as { Statement: Statement[] }).Statement,
  );
  const dependent = (dependentActions[call.action] ?? []).map((action) => ({ action, resource: "*" }));
  for (const access of [...accessesOf(fake, region, call), ...dependent]) {
    const isAllowed = policies === undefined || statements.some((statement) => allows(statement, access));
    if (isAllowed && !fits(fake.deniedActions, access.action)) continue;
    const code = call.service === "ec2" ? "UnauthorizedOperation" : "AccessDenied";
    throw new Refused(403, code, `not authorized to perform ${access.action} on ${access.resource}`);
  }
}

const allows = ({ Action, Resource, Condition }: Statement, { action, resource, context = {} }: Access): boolean =>
  fits(Action, action) &&
  fits(Resource, resource) &&
  Object.entries(Condition?.StringEquals ?? {}).every(([key, value]) => context[key] === value);

const prefixed = (prefix: string, tags: Tags = {}): Tags =>
  Object.fromEntries(Object.entries(tags).map(([key, value]) => [prefix + key, value]));

/** Tags that ride in a create need a permission of their own. */
const taggingActions: Tags = {
  CreateInstanceProfile: "iam:TagInstanceProfile",
  CreateLoadBalancer: "elasticloadbalancing:AddTags",
  CreateRole: "iam:TagRole",
  CreateSecurityGroup: "ec2:CreateTags",
  ImportCertificate: "acm:AddTagsToCertificate",
  RequestCertificate: "acm:AddTagsToCertificate",
};

function accessesOf(fake: FakeEc2, region: string, call: AwsCall): readonly Access[] {
  const { of } = call;
  const action = `${signingNames[call.service]}:${call.action}`;
  const arn = `arn:aws:${signingNames[call.service]}:${region}:${account}:`;
  const on = (resource: string, tags?: Tags) => [{ action, resource, context: prefixed("aws:ResourceTag/", tags) }];
  if (call.action.startsWith("Describe")) return on("*");
  if (call.action === "RunInstances") return launchAccesses(fake, arn, call);
  if (call.action === "CreateTargetGroup") {
    const resource = `${arn}targetgroup/${of.get("Name")}/*`;
    return [...on(resource), { action: "elasticloadbalancing:AddTags", resource }];
  }
  if (call.action === "CreateVolume") {
    const context = {
      ...prefixed("aws:RequestTag/", pairs(call.form, "TagSpecification.1.Tag.")),
      "ec2:CreateAction": call.action,
    };
    return [action, "ec2:CreateTags"].map((needed) => ({ action: needed, resource: `${arn}volume/*`, context }));
  }
  const volume = of.get("VolumeId") ?? of.get("ResourceId.1");
  if (volume?.startsWith("vol-") === true) {
    const holder = of.get("InstanceId");
    const onHolder = holder === undefined ? [] : on(`${arn}instance/${holder}`, fake.instances.get(holder)?.tags);
    return [...on(`${arn}volume/${volume}`, fake.volumes.all.get(volume)?.tags), ...onHolder];
  }
  if (call.action === "AddRoleToInstanceProfile")
    return [...on("*"), { action: "iam:PassRole", resource: fake.iam.roleArn(of.get("RoleName") ?? "") }];
  if (call.action in taggingActions) return [...on("*"), { action: taggingActions[call.action] ?? "", resource: "*" }];
  const instance = of.get("InstanceId.1") ?? of.get("ResourceId.1");
  if (instance !== undefined) return on(`${arn}instance/${instance}`, fake.instances.get(instance)?.tags);
  const group = of.get("GroupId");
  if (group !== undefined) return on(`${arn}security-group/${group}`, fake.securityGroups.all.get(group)?.tags);
  const resource = of.get("TargetGroupArn") ?? of.get("LoadBalancerArn") ?? of.get("ListenerArn") ?? "*";
  return on(resource, fake.elb.groups.get(resource)?.tags);
}

function launchAccesses(fake: FakeEc2, arn: string, { of, form }: AwsCall): readonly Access[] {
  const action = "ec2:RunInstances";
  const context = { ...prefixed("aws:RequestTag/", pairs(form, "TagSpecification.1.Tag.")), "ec2:CreateAction": "RunInstances" };
  const accesses: Access[] = [{ action, resource: `${arn.replace(account, "")}image/${of.get("ImageId")}` }];
  for (const kind of ["subnet", "security-group", "network-interface", "key-pair"])
    accesses.push({ action, resource: `${arn}${kind}/*` });
  for (const resource of [`${arn}instance/*`, `${arn}volume/*`])
    accesses.push({ action, resource, context }, { action: "ec2:CreateTags", resource, context });
  const profile = of.get("IamInstanceProfile.Name");
  if (profile === undefined) return accesses;
  const resource = fake.iam.roleArn(fake.iam.profiles.get(profile)?.role?.name ?? profile);
  return [...accesses, { action: "iam:PassRole", resource, context: { "iam:PassedToService": "ec2.amazonaws.com" } }];
}
