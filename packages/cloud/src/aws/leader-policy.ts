/**
 * What the role of a cluster's members may do. It changes only what has the cluster's tag or name. It cannot widen that: it tags nothing
 * that is not the cluster's already, passes no role but itself, and changes no policy.
 */
import { labelKeys } from "../contract/labels.ts";
import { shortResourceName } from "../contract/owned-resources.ts";
import type { Labels } from "../contract/provider.ts";
import { partitionOf } from "./partitions.ts";

export interface PolicyScope {
  readonly owner: Labels;
  readonly region: string;
  readonly roleArn: string;
  readonly targetGroup: string | undefined;
}

const policyVersion = "2012-10-17";

/** Only China has another name for the service. */
const ec2Principal = (region: string): string => (region.startsWith("cn-") ? "ec2.amazonaws.com.cn" : "ec2.amazonaws.com");

export const trustPolicy = (region: string): string =>
  JSON.stringify({
    Version: policyVersion,
    Statement: [{ Effect: "Allow", Principal: { Service: ec2Principal(region) }, Action: "sts:AssumeRole" }],
  });

export const leaderPolicy = (scope: PolicyScope): string =>
  JSON.stringify({ Version: policyVersion, Statement: [...machineStatements(scope), ...balancerStatements(scope)] });

function machineStatements({ owner, region, roleArn }: PolicyScope) {
  const arns = (...kinds: readonly string[]) => kinds.map((kind) => `arn:${partitionOf(region).name}:ec2:${region}:*:${kind}/*`);
  const isOwn = hasClusterTag("ResourceTag", owner);
  const described = ["Images", "InstanceTypes", "Instances", "SecurityGroups", "Subnets", "Volumes", "VolumesModifications"];
  return [
    allow(
      "ec2",
      described.map((kind) => `Describe${kind}`),
      ["*"],
    ),
    allow("ec2", ["RunInstances"], arns("instance", "volume"), hasClusterTag("RequestTag", owner)),
    allow(
      "ec2",
      ["RunInstances"],
      arns("image", "key-pair", "network-interface", "security-group", "spot-instances-request", "subnet"),
    ),
    allow("ec2", ["CreateTags"], arns("instance", "volume"), { "ec2:CreateAction": "RunInstances" }),
    allow(
      "ec2",
      ["CreateTags", "DeleteTags", "RebootInstances", "StartInstances", "StopInstances", "TerminateInstances"],
      arns("instance"),
      isOwn,
    ),
    allow("ec2", ["CreateVolume"], arns("volume"), hasClusterTag("RequestTag", owner)),
    allow("ec2", ["CreateTags"], arns("volume"), { "ec2:CreateAction": "CreateVolume" }),
    allow("ec2", ["AttachVolume", "DetachVolume"], arns("instance", "volume"), isOwn),
    allow("ec2", ["CreateTags", "DeleteVolume", "ModifyVolume"], arns("volume"), isOwn),
    allow("ec2", ["AuthorizeSecurityGroupIngress", "RevokeSecurityGroupIngress"], arns("security-group"), isOwn),
    allow("iam", ["PassRole"], [roleArn], { "iam:PassedToService": ec2Principal(region) }),
    // EC2 creates this role of its own with an account's first spot instance, in the caller's name.
    allow("iam", ["CreateServiceLinkedRole"], ["*"], { "iam:AWSServiceName": "spot.amazonaws.com" }),
  ];
}

function balancerStatements({ owner, region, targetGroup }: PolicyScope) {
  const service = "elasticloadbalancing";
  const arn = (resource: string): string => `arn:${partitionOf(region).name}:${service}:${region}:*:${resource}/*`;
  const name = shortResourceName(owner);
  const targetActions = ["DeregisterTargets", "RegisterTargets"];
  const described = ["Listeners", "LoadBalancers", "Tags", "TargetGroups", "TargetHealth"];
  const statements = [
    allow(
      service,
      described.map((kind) => `Describe${kind}`),
      ["*"],
    ),
    // Load balancing reads these in the caller's name, for CreateTargetGroup and RegisterTargets.
    allow("ec2", ["DescribeInternetGateways", "DescribeVpcs"], ["*"]),
    allow(service, ["CreateListener", "ModifyLoadBalancerAttributes", "SetSubnets"], [arn(`loadbalancer/net/${name}`)]),
    allow(service, ["DeleteListener"], [arn(`listener/net/${name}`)]),
    allow(service, ["AddTags", "CreateTargetGroup", "DeleteTargetGroup"], [arn(`targetgroup/${name}-*`)]),
    // An operator lends the cluster a further target group by giving it this tag.
    allow(service, targetActions, [arn("targetgroup")], hasClusterTag("ResourceTag", owner)),
  ];
  if (targetGroup === undefined) return statements;
  return [
    ...statements,
    allow(service, targetActions, [targetGroup.startsWith("arn:") ? targetGroup : arn(`targetgroup/${targetGroup}`)]),
  ];
}

/** The name counts and not the id, because a recovery gives the cluster a new id. */
const hasClusterTag = (key: "RequestTag" | "ResourceTag", owner: Labels): Labels => ({
  [`aws:${key}/${labelKeys.cluster}`]: owner[labelKeys.cluster] ?? "",
});

const allow = (service: string, actions: readonly string[], resources: readonly string[], condition?: Labels) => ({
  Effect: "Allow",
  Action: actions.map((action) => `${service}:${action}`),
  Resource: resources,
  ...(condition !== undefined && { Condition: { StringEquals: condition } }),
});
