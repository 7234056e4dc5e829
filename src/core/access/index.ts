/**
 * Who may connect and what they may do: users, ACL rules, the resulting permissions, and SCRAM-SHA-256. `AccessState`
 * is part of the replicated state, and only committed operations change it. `AclChecker` has the permissions of one
 * client. This directory contains no passwords, and uses no clock and no random numbers. It never waits.
 */
export { AccessState } from './access-state.ts';
export { decodeAccessOp, encodeAccessOp, type AccessOp } from './access-op.ts';
export {
  accountNameOf,
  DIRECTORY_PREFIX,
  directoryUser,
  domainOf,
  foldName,
  parseLoginName,
  type LoginName,
} from './directory-names.ts';
export { isCovered, isOverlap, levelsOf } from './filters.ts';
export { hmacSha256, isSameDigest, digest, sha512 } from './hashes.ts';
export { withoutShare, type AclChecker } from './acl-checker.ts';
export {
  directoryGroupKeys,
  groupKey,
  groupNameIssue,
  isInGroup,
  shortGroupName,
  UNREAD_GROUPS,
} from './group-name.ts';
export {
  appliesTo,
  isRuleOfUser,
  needsGroupRules,
  ruleIssue,
  RULES_TOGETHER_MAX,
  ruleArguments,
  type Rule,
} from './acl-rule.ts';
export { userWarning } from './user-warning.ts';
export { ruleWarning } from './rule-warning.ts';
export { decoyRecord, SCRAM_METHOD, scramRecord, ScramServer, type ScramStep } from './scram.ts';
export { ACCESS_KINDS, type Membership } from './stored.ts';
export {
  credentialIssue,
  userNameIssue,
  GENERATED_SCRYPT_COST,
  HASH_BYTES,
  isMosquitto,
  isRabbitMq,
  RABBITMQ_ALGORITHMS,
  RABBITMQ_HASHES,
  RABBITMQ_SALT_BYTES,
  ITERATIONS_MIN,
  scryptBytes,
  DEFAULT_SCRYPT_COST,
  DEFAULT_SCRAM_ITERATIONS,
  type Credential,
  type PasswordRecord,
  type ScramRecord,
  type ScryptCost,
  type ScryptRecord,
  type User,
} from './user.ts';
export { CLOSING_RULE, isClosingRule, ruleRemovalOps } from './rule-removal.ts';
