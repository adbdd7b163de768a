//! The fixed limits of the policy model.
//!
//! The first paragraph of each comment is published in `docs/reference/limits.md`, and the second
//! gives the reason. The name of a constant includes its unit.

/// Maximum length of a code, such as a store code or a user ID.
///
/// A till's subject ID is two codes and a slash, and short keys keep the index dense.
// limits.md: policy
pub const CODE_CHARS_MAX: usize = 50;

/// Maximum length of a name.
///
/// Required by AG-38.
// limits.md: policy
pub const NAME_CHARS_MAX: usize = 100;

/// Maximum length of the input that an error message quotes. Longer input is truncated.
///
/// This is enough to recognise the input.
// limits.md: policy
pub const SHOWN_CHARS_MAX: usize = 60;

/// Maximum length of a description, or of the reason given for a change.
///
/// Both are stored in every audit log entry.
// limits.md: policy
pub const TEXT_CHARS_MAX: usize = 1_000;

/// Maximum length of a request path or an endpoint's path template. A request with a longer path is
/// denied with `path_malformed`.
///
/// Bounds the time that matching takes.
// limits.md: policy
pub const PATH_BYTES_MAX: usize = 4_096;

/// Maximum number of segments in a path.
///
/// Bounds the time that matching takes.
// limits.md: policy
pub const PATH_SEGMENTS_MAX: usize = 64;

/// Maximum depth of the zone tree and of the concept tree.
///
/// Required by AG-37.
// limits.md: policy
pub const TREE_LEVELS_MAX: usize = 5;

/// Maximum number of rows in one import batch. `bailiwick import` splits larger files
/// automatically.
///
/// Bounds the size of a log entry and the time it takes to apply.
// limits.md: policy
pub const IMPORT_ROWS_MAX: usize = 2_000;

/// Maximum number of stores in one allocation, and of places in one assignment command.
///
/// Bounds the size of a log entry and the time it takes to apply.
// limits.md: policy
pub const ALLOCATE_STORES_MAX: usize = 2_000;

/// Maximum number of endpoints in the `only` or `except` list of an access group's cell.
///
/// A longer list should be a resource of its own.
// limits.md: policy
pub const NARROW_ENDPOINTS_MAX: usize = 1_000;

/// Maximum number of object changes that one undo can reverse.
///
/// An import batch can also create the objects that its rows refer to, hence the factor.
// limits.md: policy
pub const REVERT_CHANGES_MAX: usize = 3 * IMPORT_ROWS_MAX;

/// Maximum number of example objects listed in a rejection or an impact report. The rest are only
/// counted.
// limits.md: policy
pub const EXAMPLES_MAX: usize = 20;

/// How long the cluster retains the outcome of a change, so that a retry with the same request ID
/// is applied only once.
///
/// Measured in replicated time.
// limits.md: policy
pub const REQUEST_KEPT_MS: u64 = 24 * 60 * 60 * 1_000;

/// Maximum size of a rejection message, and of all warnings of one change together.
///
/// Every node retains the outcomes of the last day.
// limits.md: policy
pub const OUTCOME_BYTES_MAX: usize = 4_000;

/// Maximum number of retained outcomes in the cluster.
// limits.md: policy
pub const REQUESTS_KEPT_MAX: usize = 1_000_000;

/// Maximum number of retained outcomes per organisation. An organisation that sends more changes
/// loses its own oldest outcomes, never those of another organisation.
///
/// Raising this limit would let requests of the last day be applied a second time, unless a day
/// passes in between.
// limits.md: policy
pub const REQUESTS_OF_ORG_MAX: usize = 50_000;

/// Maximum number of retained outcomes per user. A user who sends more changes loses their own
/// oldest outcomes.
// limits.md: policy
pub const REQUESTS_OF_USER_MAX: usize = REQUESTS_OF_ORG_MAX / 2;

/// Maximum number of retained outcomes of changes made by platform operators and by the cluster
/// itself.
// limits.md: policy
pub const REQUESTS_OF_PLATFORM_MAX: usize = REQUESTS_KEPT_MAX / 2;

/// How far the timestamp in a request ID can be ahead of the cluster's time. A later ID is rejected
/// with `request_ahead`.
///
/// Outcomes are evicted in ID order, so IDs from the future would displace those of valid requests.
// limits.md: policy
pub const REQUEST_AHEAD_MS: u64 = 60 * 1_000;

/// How far a log entry's timestamp can be behind the cluster's time. An older timestamp shows that
/// an earlier one was wrong, and the cluster's time is set back to it.
// limits.md: policy
pub const STAMP_BACK_MS: u64 = 10 * 60 * 1_000;

/// Age up to which a request is still accepted at the point where the cluster's time is set back.
/// An older request can be rejected with `request_expired`.
///
/// The outcome of an older request may have been evicted.
// limits.md: policy
pub const REQUEST_TRAVEL_MS: u64 = 10 * 1_000;

/// Maximum lifetime of an invitation.
///
/// Unused codes must not stay valid indefinitely.
// limits.md: policy
pub const INVITATION_MS_MAX: u64 = 30 * 24 * 60 * 60 * 1_000;

/// Maximum number of scopes in one access control.
///
/// All of them are read whenever a member's scopes are computed.
// limits.md: policy
pub const CONTROL_SCOPES_MAX: usize = 1_000;

/// Maximum number of access controls assigned to one user group.
///
/// All of them are read whenever a member's scopes are computed.
// limits.md: policy
pub const GROUP_CONTROLS_MAX: usize = 1_000;

/// Maximum total number of scopes in the access controls of one user group.
///
/// All of them are read for each member when the group changes.
// limits.md: policy
pub const GROUP_SCOPES_MAX: usize = 10_000;

/// Maximum total number of scopes that an organisation's users hold through user groups, counted
/// once per member, unless the limit on their average allows more.
///
/// The index stores every member's scopes so that checks are fast. A scope takes 18 bytes, and as
/// much again for each scope that it implies.
// limits.md: policy
pub const MEMBER_SCOPES_MAX: usize = 2_000_000;

/// Maximum average number of scopes that an organisation's users hold through user groups, unless
/// the limit on their total allows more.
///
/// Keeps the index of a large organisation in proportion to the memory that its users take anyway.
// limits.md: policy
pub const MEMBER_SCOPES_AVERAGE_MAX: usize = 200;

/// Maximum total number of access control assignments in an organisation's user groups.
///
/// They are counted whenever a member is added.
// limits.md: policy
pub const CONTROLS_ASSIGNED_MAX: usize = 50_000;

/// Maximum number of permission set assignments of one user group.
///
/// All of them are read whenever a member's permissions are computed.
// limits.md: policy
pub const GROUP_SETS_MAX: usize = 100;

/// Maximum total number of permission set assignments in an organisation's user groups.
///
/// They are counted whenever a member is added to a group that has any.
// limits.md: policy
pub const SETS_ASSIGNED_MAX: usize = 50_000;

/// Maximum total number of permissions and places in the permission sets of an organisation's user
/// groups, counted once per member.
///
/// The index stores every member's permissions and their places so that checks are fast.
// limits.md: policy
pub const MEMBER_PERMISSIONS_MAX: usize = 10_000_000;

/// Maximum total number of places listed by one user, by the access controls of one user group, or
/// by its permission sets. Use zones or concepts to cover more stores.
///
/// All of them are read whenever the user changes.
// limits.md: policy
pub const PLACES_MAX: usize = 5_000;

/// Maximum total number of places and group memberships in the users and user groups that one
/// change modifies, counted before and after the change.
///
/// An audit log entry stores each of these objects in full.
// limits.md: policy
pub const PLACES_REWRITTEN_MAX: usize = 1_000_000;

/// Maximum number of members that one command adds to or removes from a user group.
///
/// Bounds the size of the log entry, and keeps the change small enough to undo.
// limits.md: policy
pub const MEMBERS_MAX: usize = 2_000;

/// Maximum number of scopes, and of permissions, that one endpoint lists.
///
/// Each one is looked up on every check.
// limits.md: policy
pub const ENDPOINT_ROUTES_MAX: usize = 100;

/// Maximum number of rows in one page of a list.
// limits.md: policy
pub const PAGE_ROWS_MAX: usize = 1_000;

/// Maximum number of rows of a list that the console shows with numbers in the order of their
/// values. A longer list is in the byte order of its keys, until it is filtered.
///
/// A node sorts the whole list for each page.
// limits.md: policy
pub const SORTED_ROWS_MAX: usize = 10_000;

/// One day.
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// Minimum lifetime of an application key.
///
/// Required by APP-19.
// limits.md: policy
pub const KEY_MS_MIN: u64 = DAY_MS;

/// Maximum lifetime of an application key that expires, and maximum overlap during which rotated
/// keys stay valid.
// limits.md: policy
pub const KEY_MS_MAX: u64 = 366 * DAY_MS;

/// Maximum duration of a break-glass allocation, including extensions.
///
/// Access that is needed for longer is not an emergency.
// limits.md: policy
pub const BREAK_GLASS_MS_MAX: u64 = 7 * DAY_MS;

/// Maximum number of break-glass allocations, proposals and users with temporary places that time
/// limits change in one revision. Further ones change in the following revisions.
///
/// Bounds the size of the log entry.
// limits.md: policy
pub const TICK_EXPIRIES_MAX: usize = 5_000;

/// Default lifetime of a proposal.
///
/// A proposal that nobody approves within a week is unlikely to be wanted.
// limits.md: policy
pub const PROPOSAL_MS: u64 = 7 * DAY_MS;

/// Maximum lifetime of a proposal.
///
/// After this long, the state that it was planned against has changed.
// limits.md: policy
pub const PROPOSAL_MS_MAX: u64 = 30 * DAY_MS;

/// Maximum number of pending proposals per organisation.
///
/// Each one stores a command, and the objects that it changes.
// limits.md: policy
pub const PROPOSALS_MAX: usize = 200;

/// Maximum number of places and user groups that the users and user groups in one proposal refer
/// to, counted before and after the change.
///
/// Keeps a pending proposal about as small as the largest command.
// limits.md: policy
pub const PROPOSAL_PLACES_MAX: usize = 200_000;

/// Maximum number of pending proposals per user. An owner can have half of the organisation's.
// limits.md: policy
pub const PROPOSALS_OF_ONE_MAX: usize = 50;

/// Maximum size of a change that a user proposes without the right to make it.
// limits.md: policy
pub const REQUEST_BYTES_MAX: usize = 64 * 1_024;

/// Maximum number of token issuers that one organisation trusts.
///
/// Every token that a gateway forwards is compared with each issuer.
// limits.md: policy
pub const ISSUERS_MAX: usize = 20;

/// Maximum number of audiences, of fixed keys, and of sign-in scopes, per issuer.
///
/// Bounds the size of the organisation's settings.
// limits.md: policy
pub const ISSUER_LIST_MAX: usize = 20;

/// Maximum clock skew allowance (leeway) of an issuer. A token stays valid for the leeway after it
/// expires.
// limits.md: policy
pub const LEEWAY_S_MAX: u32 = 300;

/// Maximum number of privileges per role, roles per user or application, user groups per user, and
/// scopes per application.
///
/// Bounds the size of one object.
// limits.md: policy
pub const HELD_MAX: usize = 1_000;

/// Maximum number of cells in one window of a permission matrix. `bailiwick policy matrix` reads larger
/// matrices in several windows.
// limits.md: policy
pub const MATRIX_WINDOW_CELLS_MAX: usize = 20_000;

/// Maximum estimated size of one window of a permission matrix, unless it has a single cell.
///
/// Keeps a reply well below the size of a frame.
// limits.md: policy
pub const MATRIX_WINDOW_BYTES_MAX: usize = 3 * 1024 * 1024;

/// Maximum number of sources per matrix cell, and of places per source, that the console receives.
/// The rest are only counted. `bailiwick policy matrix` receives all of them.
// limits.md: policy
pub const MATRIX_CELL_ITEMS_MAX: usize = 5;

/// Maximum number of comma-separated terms in a row or column filter of a permission matrix.
///
/// Every term is compared with every heading.
// limits.md: policy
pub const MATRIX_FILTER_TERMS_MAX: usize = 50;

/// Maximum number of rows of a permission matrix that are folded or unfolded individually.
// limits.md: policy
pub const MATRIX_TOGGLED_ROWS_MAX: usize = 1_000;

/// Maximum number of rows times columns in a permission matrix that is imported.
///
/// The matrix is sent in one frame, at about a byte for each cell.
// limits.md: policy
pub const MATRIX_FILE_CELLS_MAX: usize = 6_000_000;

/// Number of conflicting cells after which a comparison with a matrix file only counts the others.
// limits.md: policy
pub const LISTED_CONFLICTS_MAX: usize = 2_000;

/// Maximum length of an external ID. OpenID Connect has the same limit for a subject.
// limits.md: policy
pub const EXTERNAL_ID_CHARS_MAX: usize = 255;

/// Maximum number of rows in the action table of an entity.
///
/// An AuthZEN evaluation may compare its action with every row.
// limits.md: policy
pub const ACTION_ROWS_MAX: usize = 200;

/// Maximum number of scopes in one row of an action table.
///
/// An AuthZEN evaluation may check each of them.
// limits.md: policy
pub const ACTION_SCOPES_MAX: usize = 20;

/// Maximum number of properties that an action table declares.
// limits.md: policy
pub const ACTION_PROPERTIES_MAX: usize = 16;

/// Maximum size of the value of a property in a request.
///
/// The same as for any other string in an AuthZEN request.
// limits.md: requests
pub const PROPERTY_BYTES_MAX: usize = 8 * 1_024;

/// Maximum number of nested members that are read from the properties of a resource, an action or a
/// context. Further ones count as missing.
// limits.md: requests
pub const NESTED_PROPERTIES_MAX: usize = 1_000;

/// Maximum size of an action and its percent-encoded properties in a check.
///
/// As large as the body of an AuthZEN request.
// limits.md: requests
pub const ACTION_RESOURCE_BYTES_MAX: usize = 1_024 * 1_024;

/// Maximum number of rows per action in an action table with conditions.
///
/// A preview compares each row with the union of the others.
// limits.md: policy
pub const ACTION_ALTERNATIVES_MAX: usize = 12;

/// Maximum number of conditions in one row of an action table.
// limits.md: policy
pub const ROW_TESTS_MAX: usize = 8;

/// Maximum number of values or networks in one condition.
// limits.md: policy
pub const TEST_OPERANDS_MAX: usize = 32;

/// Maximum number of rules per organisation, including expired ones.
///
/// `rule list` returns them all at once.
// limits.md: policy
pub const RULES_MAX: usize = 2_000;

/// Maximum number of rules for one action, including those that are derived from local limits.
///
/// A check may evaluate each of them.
// limits.md: policy
pub const ACTION_RULES_MAX: usize = 200;

/// Maximum number of local limits of one rule, including those that others override.
///
/// Each change of the rule stores all of them again.
// limits.md: policy
pub const LOCAL_LIMITS_MAX: usize = 400;

/// Maximum number of conditions in one rule.
// limits.md: policy
pub const RULE_TESTS_MAX: usize = 8;

/// Maximum total number of places and excepted places in one rule. Use zones or concepts to cover
/// more stores.
///
/// A check may compare its store with each exception.
// limits.md: policy
pub const RULE_PLACES_MAX: usize = 200;

/// Maximum total number of rules that an organisation's users hold, counted once per member.
///
/// The index stores every member's rules so that checks are fast.
// limits.md: policy
pub const MEMBER_RULES_MAX: usize = 25_000_000;

/// Maximum number of time windows in the weekly hours of a place, or in its hours on one date.
///
/// This allows four for each day of the week.
// limits.md: policy
pub const HOURS_WINDOWS_MAX: usize = 28;

/// Maximum number of dates with their own opening hours at one place, including past dates.
///
/// This allows a full year's calendar.
// limits.md: policy
pub const HOURS_DATES_MAX: usize = 400;

/// Maximum number of placed memberships of one user. Each group, place and period counts as one.
///
/// A check may read all of the user's places.
// limits.md: policy
pub const PLACED_MEMBERSHIPS_MAX: usize = 200;

/// Maximum number of user groups that one user group may assign.
// limits.md: policy
pub const MAY_ASSIGN_MAX: usize = 100;

/// Maximum number of exclusions per organisation.
// limits.md: policy
pub const EXCLUSIONS_MAX: usize = 100;

/// Maximum number of permission sets, user groups and roles in one exclusion.
// limits.md: policy
pub const EXCLUSION_MEMBERS_MAX: usize = 32;

/// Maximum number of sub-modules that an organisation adds to the platform's.
// limits.md: policy
pub const CUSTOM_MODULES_MAX: usize = 500;

/// Followers of an organisation, without revoked ones.
///
/// `follower list` returns them all at once.
// limits.md: policy
pub const FOLLOWERS_MAX: usize = 5_000;

/// Enforcement points of one follower.
///
/// Each is validated whenever the follower changes.
// limits.md: policy
pub const FOLLOWER_POINTS_MAX: usize = 100;

/// The longest period for which a follower decides without contact.
///
/// A follower deletes its copy after this time.
// limits.md: policy
pub const FOLLOWER_OFFLINE_MS_MAX: u64 = 30 * 24 * 60 * 60 * 1_000;

/// The shortest period for which a follower decides without contact.
///
/// A follower counts as current for this long after its last contact.
// limits.md: policy
pub const FOLLOWER_OFFLINE_MS_MIN: u64 = 60 * 1_000;

/// Maximum number of matrix cells that one change edits.
///
/// Bounds the time that planning takes.
// limits.md: policy
pub const CELL_EDITS_MAX: usize = 20_000;

/// Maximum number of columns and new scopes in one change of matrix cells.
///
/// The leader plans and validates each of them separately.
// limits.md: policy
pub const CELL_COLUMNS_MAX: usize = 2_000;

/// Maximum number of commands in one compound change.
///
/// The leader plans and validates each command separately.
// limits.md: policy
pub const COMPOUND_PARTS_MAX: usize = 16;

/// Attachment edits in one compound change, such as users that are linked to a directory at once.
///
/// Bounds the size of the log entry, and keeps the change small enough to undo.
// limits.md: policy
pub const ATTACHMENT_EDITS_MAX: usize = 2_000;

/// Characters of a user's name in a directory.
///
/// User names are usually email addresses, which have at most 254.
// limits.md: policy
pub const USER_NAME_CHARS_MAX: usize = 255;

/// Maximum lifetime of a sign-in through an identity provider, until it is refreshed.
///
/// A user whom only the provider has disabled keeps access for this long.
// limits.md: policy
pub const SIGN_IN_MS_MAX: u64 = 60 * 60 * 1_000;

/// Maximum number of stored sign-ins of one user. A further sign-in replaces one of them.
///
/// Credentials are never removed, so daily sign-ins would otherwise grow the state for ever.
// limits.md: policy
pub const SIGN_INS_OF_USER_MAX: usize = 10;

/// Number of revoked provider sessions that are remembered for one user. Older ones are recognised
/// only by the time of their authentication.
// limits.md: policy
pub const REVOKED_SESSIONS_MAX: usize = 100;

/// Amount of pending work that one change plans again, to name the proposals and schedules that it
/// voids. Each counts as 50 objects plus its size. The warning says how many were not checked.
///
/// All later changes wait while one is planned.
// limits.md: policy
pub const REPLANNED_OBJECTS_MAX: usize = 20_000;

/// Maximum number of pending and failed schedules of an organisation.
// limits.md: policy
pub const SCHEDULES_MAX: usize = 500;

/// Maximum number of pending and failed schedules per user. An owner can have half of the
/// organisation's.
// limits.md: policy
pub const SCHEDULES_OF_ONE_MAX: usize = 100;

/// Finished schedules that an organisation keeps when another change is scheduled.
///
/// Older ones remain in the audit log.
// limits.md: policy
pub const SCHEDULES_FINISHED_MAX: usize = 100;

/// Maximum size of a scheduled command, as JSON.
///
/// Every node keeps the command in memory until it has run.
// limits.md: policy
pub const SCHEDULE_BYTES_MAX: usize = 512 * 1024;

/// How far ahead a change can be scheduled.
///
/// A later time is more likely a mistyped year than a plan.
// limits.md: policy
pub const SCHEDULE_AHEAD_MS_MAX: u64 = 5 * 366 * DAY_MS;

/// Maximum number of labels of one store.
///
/// An audit log entry stores all labels of each store that it changes.
// limits.md: policy
pub const LABELS_MAX: usize = 50;

/// Maximum total size of the keys and values of one store's labels.
///
/// Bounds the size of an audit log entry that changes many stores.
// limits.md: policy
pub const LABELS_BYTES_MAX: usize = 4_096;

/// Maximum length of a label's key.
// limits.md: policy
pub const LABEL_KEY_CHARS_MAX: usize = 63;

/// Maximum length of a label's value.
///
/// This is enough for a postal address.
// limits.md: policy
pub const LABEL_VALUE_CHARS_MAX: usize = 255;

/// Maximum length of a selector of stores.
///
/// Every alternative is compared with every store.
// limits.md: policy
pub const SELECTOR_CHARS_MAX: usize = 4_000;

/// Maximum number of access reviews of an organisation, including closed ones.
///
/// Every node keeps the report of a closed review in memory until it is deleted.
// limits.md: policy
pub const REVIEWS_MAX: usize = 200;

/// Maximum number of access reviews that one user has opened, including closed ones. An owner can
/// have half of the organisation's.
// limits.md: policy
pub const REVIEWS_OF_ONE_MAX: usize = 50;

/// Maximum number of open access reviews per user. An owner can have half of the organisation's.
// limits.md: policy
pub const REVIEWS_OPEN_OF_ONE_MAX: usize = 10;

/// Maximum number of open access reviews of an organisation.
///
/// The progress of each is computed from all users.
// limits.md: policy
pub const REVIEWS_OPEN_MAX: usize = 50;

/// Rights that one change confirms or revokes in a review. Clients send more in batches.
///
/// Bounds the size of the log entry, and keeps a revocation small enough to undo.
// limits.md: policy
pub const REVIEW_RIGHTS_MAX: usize = 500;

/// Users whose records one change writes or deletes when a review is closed or deleted.
// limits.md: policy
pub const REVIEW_USERS_MAX: usize = 1_000;

/// Places that a review lists for one right. Further ones are counted.
// limits.md: policy
pub const REVIEW_PLACES_MAX: usize = 50;

/// Characters with which a review describes what a user group gives.
// limits.md: policy
pub const REVIEW_DETAILS_CHARS_MAX: usize = 300;

/// Places in one page of a review, after which the page ends early.
///
/// The other nodes are asked for the last use at each.
// limits.md: policy
pub const REVIEW_PAGE_PLACES_MAX: usize = 4_000;
