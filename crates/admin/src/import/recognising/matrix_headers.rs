//! What the headers of a permission matrix commonly mean.

use crate::import::spelling::letters;

/// The headers with which Bailiwick's export of a matrix starts.
pub(crate) const EXPORT_HEADERS: [&str; 3] = ["parent", "id", "name"];

/// What a column holds, if it is not the marks of one role or permission.
///
/// The first four name what is granted, from the broadest to the most specific.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Field {
    Area,
    Module,
    Resource,
    Permission,
    Role,
    /// A group of people or of permissions.
    Group,
    /// A person, who holds roles or permission sets.
    User,
    /// What is granted, or else how far.
    Scope,
    /// A place, a period or a condition, which a cell cannot express.
    Limit,
    /// A description, which in a list may say that a row is revoked.
    Status,
    Action,
    /// The mark of a row that is one grant.
    Level,
    Class,
    Method,
    /// A property of a permission that is written like a mark.
    Flag,
    Description,
}

/// The headers of each field: in the singular, and without case, spaces and punctuation.
const HEADERS: [(Field, &str); 16] = [
    (Field::Area, "area category section system domain application app functionalarea"),
    (Field::Module, "module parent"),
    (
        Field::Resource,
        "resource submodule screen page menu object entity table doctype feature route endpoint \
         path url",
    ),
    (
        Field::Permission,
        "permission allowedpermission privilege entitlement right authority capability \
         capabilities task function functionality activity activities",
    ),
    (
        Field::Role,
        "role jobrole userrole allowedrole job position profile persona usertype accessgroup \
         permissionset accesscontrol",
    ),
    (Field::Group, "group usergroup"),
    (Field::User, "user email"),
    (Field::Scope, "scope"),
    (Field::Limit, "place store zone site location branch until expires expiry condition"),
    (Field::Status, "status state type"),
    (Field::Action, "action allowedaction operation verb"),
    (
        Field::Level,
        "level access accesslevel accesstype permissionlevel granted allowed effect enabled active",
    ),
    (Field::Class, "class api apiclass"),
    (Field::Method, "method httpmethod"),
    (
        Field::Flag,
        "enforced implemented sensitive sodsensitive deprecated audited tested mfa mfarequired \
         mandatory",
    ),
    (
        Field::Description,
        "description note comment remark detail label risk risklevel sensitivity \
         justification reference id no number",
    ),
];

/// Endings that do not change the meaning of a header, as in `Role name`.
const SUFFIXES: [&str; 6] = ["name", "title", "key", "code", "default", "id"];

impl Field {
    /// The fields that the option `map` assigns, by its names for them.
    pub const MAPPED: [(&str, Self); 6] = [
        ("role", Self::Role),
        ("permission", Self::Permission),
        ("section", Self::Module),
        ("action", Self::Action),
        ("level", Self::Level),
        ("class", Self::Class),
    ];

    /// The field of a header. One that names both axes, such as `Role / Permission`, has none.
    pub fn of(header: &str) -> Option<Self> {
        let fields = Vec::from_iter(header.split(['/', '\\']).filter_map(Self::of_word));
        let first = *fields.first()?;
        let is_role = |field: &Self| *field == Self::Role;
        fields.iter().all(|field| is_role(field) == is_role(&first)).then_some(first)
    }

    fn of_word(word: &str) -> Option<Self> {
        let word = letters(word);
        let stem = SUFFIXES.iter().find_map(|suffix| word.strip_suffix(suffix)).unwrap_or(&word);
        let forms = [word.as_str(), stem, stem.strip_suffix('s').unwrap_or(stem)];

        let names_it = |headers: &str| headers.split(' ').any(|header| forms.contains(&header));
        HEADERS.iter().find(|(_, headers)| names_it(headers)).map(|(field, _)| *field)
    }

    /// Whether it names what is granted.
    pub fn is_granted(self) -> bool {
        self <= Self::Permission
    }
}

/// Whether a header suggests a permission matrix rather than a list of objects.
pub(super) fn suggest_matrix(headers: &[String]) -> bool {
    let fields = Vec::from_iter(headers.iter().filter_map(|header| Field::of(header)));
    let is_export = headers.len() > EXPORT_HEADERS.len()
        && headers.iter().take(EXPORT_HEADERS.len()).eq(EXPORT_HEADERS);
    let names_permissions = headers.first().and_then(|it| Field::of(it)) == Some(Field::Permission);
    let lists_grants = fields.contains(&Field::Role)
        && fields.iter().any(|field| matches!(field, Field::Resource | Field::Permission));
    is_export || names_permissions || lists_grants
}
