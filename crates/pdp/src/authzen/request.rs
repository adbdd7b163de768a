//! Parses the bodies of requests. A field whose value is `null` counts as absent.

use bailiwick_policy::condition::{Properties, PropertyMap};
use bailiwick_policy::decide::request::Obligations;
use bailiwick_policy::ids::with_lower_case_store_of;
use serde::Deserialize;

use super::json::{Array, Object, Text, decode};
use super::page::PageRequest;
use super::properties::{ContextFields, of_action, of_resource, overhead};
use crate::Error;

/// One complete evaluation.
#[derive(Debug)]
pub(crate) struct Evaluation {
    pub subject: Entity,
    pub action: Text,
    pub resource: Entity,
    pub properties: Properties,
    /// The obligations that the caller has declared that it enforces.
    pub enforced: Obligations,
}

/// A subject or a resource.
#[derive(Debug)]
pub(crate) struct Entity {
    pub kind: Text,
    pub id: Text,
}

/// The evaluations of one request.
#[derive(Debug)]
pub(crate) struct Evaluations {
    pub items: Vec<Result<Evaluation, MissingField>>,
    /// `None` if the request is a single evaluation.
    pub batch: Option<BatchOptions>,
    /// Whether the caller only decides what to show, and will check again before it acts.
    pub is_display_only: bool,
    /// The memory that the request takes.
    pub bytes: usize,
}

/// How a batch is evaluated and answered.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BatchOptions {
    /// The decision after which no further item is evaluated.
    pub stop_at: Option<bool>,
    pub include_reasons: bool,
}

/// A required field is absent.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("missing required field `{0}`")]
pub(crate) struct MissingField(&'static str);

impl From<MissingField> for Error {
    fn from(missing: MissingField) -> Self {
        Self::BadRequest(missing.to_string())
    }
}

/// What a search lists.
#[derive(Clone, Copy, Debug)]
pub(crate) enum SearchKind {
    Subject,
    Resource,
    Action,
    /// The conditions under which a subject may act on instances.
    Filter,
}

/// The part of an evaluation that a search is given.
#[derive(Debug)]
pub(super) enum Criteria {
    Subject {
        kind: Text,
        action: Text,
        resource: Entity,
    },
    Resource {
        subject: Entity,
        action: Text,
        kind: Text,
    },
    Action {
        subject: Entity,
        resource: Entity,
    },
    /// The resource has no ID if it is an entity.
    Filter {
        subject: Entity,
        action: Text,
        resource: Entity,
        lists_stores: bool,
        /// Whether the caller has declared that it applies tests with an operand.
        supports_operands: bool,
    },
}

/// The body of a search.
#[derive(Debug)]
pub(super) struct Search {
    pub criteria: Criteria,
    pub properties: Properties,
    pub enforced: Obligations,
    pub page: PageRequest,
}

impl Evaluations {
    /// Parses a request to the Access Evaluation API.
    pub fn parse_single(body: &[u8]) -> Result<Self, Error> {
        Self::single(&decode::<Fields>(body)?, body.len())
    }

    /// Parses a request to the Access Evaluations API. Without items, it is a single evaluation.
    pub fn parse_batch(body: &[u8]) -> Result<Self, Error> {
        let BatchBody { subject, action, resource, context, evaluations, options } = decode(body)?;
        let defaults = Fields { subject, action, resource, context };
        let Object(options) = options.unwrap_or_default();
        let stop_at = match options.evaluations_semantic.as_deref() {
            None | Some("execute_all") => None,
            Some("deny_on_first_deny") => Some(false),
            Some("permit_on_first_permit") => Some(true),
            Some(_) => {
                return Err(Error::BadRequest(
                    "invalid `options.evaluations_semantic`: expected `execute_all`, \
                     `deny_on_first_deny` or `permit_on_first_permit`"
                        .to_owned(),
                ));
            }
        };

        let is_display_only = options.display_only.unwrap_or(false);
        let Some(Array(items)) = evaluations.filter(|items| !items.0.is_empty()) else {
            return Ok(Self { is_display_only, ..Self::single(&defaults, body.len())? });
        };
        let overhead =
            defaults.overhead() + items.iter().map(|item| item.overhead()).sum::<usize>();
        let items: Vec<_> = items.iter().map(|item| item.complete(&defaults)).collect();
        Ok(Self {
            bytes: body.len() + overhead + size_of_val(items.as_slice()),
            items,
            is_display_only,
            batch: Some(BatchOptions {
                stop_at,
                include_reasons: options.include_reasons.unwrap_or(false),
            }),
        })
    }

    fn single(fields: &Fields, body_bytes: usize) -> Result<Self, Error> {
        let evaluation = fields.complete(&Fields::default())?;
        Ok(Self {
            items: vec![Ok(evaluation)],
            batch: None,
            is_display_only: false,
            bytes: body_bytes + fields.overhead(),
        })
    }
}

impl Search {
    /// Parses a request to one of the Search APIs. The ID of the searched entity is ignored.
    pub fn parse(kind: SearchKind, body: &[u8]) -> Result<Self, Error> {
        let SearchBody { subject, action, resource, context, page, options } = decode(body)?;
        let subject = subject.ok_or(MissingField("subject"))?;
        let resource = resource.ok_or(MissingField("resource"))?;
        let action = action.as_deref().filter(|_| !matches!(kind, SearchKind::Action));
        let name = || action.ok_or(MissingField("action"))?.name();
        let criteria = match kind {
            SearchKind::Subject => Criteria::Subject {
                kind: subject.kind(None)?,
                action: name()?,
                resource: resource.entity(None)?,
            },
            SearchKind::Resource => Criteria::Resource {
                subject: subject.entity(None)?,
                action: name()?,
                kind: resource.kind(None)?,
            },
            SearchKind::Filter => Criteria::Filter {
                subject: subject.entity(None)?,
                action: name()?,
                resource: Entity {
                    kind: resource.kind(None)?,
                    id: resource.id.clone().unwrap_or_else(|| Text("".into())),
                },
                lists_stores: page.is_some(),
                supports_operands: options.is_some_and(|it| it.supports_operands == Some(true)),
            },
            SearchKind::Action => Criteria::Action {
                subject: subject.entity(None)?,
                resource: resource.entity(None)?,
            },
        };
        let (Object(page), context) = (page.unwrap_or_default(), context.unwrap_or_default());
        Ok(Self {
            criteria,
            properties: Properties {
                resource: resource.properties.clone(),
                action: action.map(|action| action.properties.clone()).unwrap_or_default(),
                context: context.properties,
            },
            enforced: context.enforced,
            page: PageRequest::parse(page.token.as_deref(), page.limit)?,
        })
    }
}

/// The fields of an evaluation, of an item of a batch, or of a batch's defaults.
#[derive(Default, Deserialize)]
struct Fields {
    subject: Option<Object<SubjectFields>>,
    action: Option<Object<ActionFields>>,
    resource: Option<Object<ResourceFields>>,
    context: Option<ContextFields>,
}

// `#[serde(flatten)]` would buffer every unknown field, so the bodies repeat those of `Fields`.
#[derive(Deserialize)]
struct BatchBody {
    subject: Option<Object<SubjectFields>>,
    action: Option<Object<ActionFields>>,
    resource: Option<Object<ResourceFields>>,
    context: Option<ContextFields>,
    evaluations: Option<Array<Object<Fields>>>,
    options: Option<Object<OptionFields>>,
}

#[derive(Deserialize)]
struct SearchBody {
    subject: Option<Object<SubjectFields>>,
    action: Option<Object<ActionFields>>,
    resource: Option<Object<ResourceFields>>,
    context: Option<ContextFields>,
    page: Option<Object<PageFields>>,
    options: Option<Object<SearchOptionFields>>,
}

#[derive(Deserialize)]
struct SubjectFields {
    #[serde(rename = "type")]
    kind: Option<Text>,
    id: Option<Text>,
    #[serde(rename = "properties")]
    _properties: Option<Object<Ignored>>,
}

#[derive(Deserialize)]
struct ActionFields {
    name: Option<Text>,
    #[serde(default, deserialize_with = "of_action")]
    properties: PropertyMap,
}

#[derive(Deserialize)]
struct ResourceFields {
    #[serde(rename = "type")]
    kind: Option<Text>,
    id: Option<Text>,
    #[serde(default, deserialize_with = "of_resource")]
    properties: PropertyMap,
}

#[derive(Default, Deserialize)]
struct OptionFields {
    evaluations_semantic: Option<Text>,
    include_reasons: Option<bool>,
    display_only: Option<bool>,
}

#[derive(Deserialize)]
struct SearchOptionFields {
    supports_operands: Option<bool>,
}

#[derive(Default, Deserialize)]
struct PageFields {
    token: Option<Text>,
    limit: Option<u64>,
}

/// An object of which only the type is verified.
#[derive(Deserialize)]
struct Ignored {}

impl Fields {
    /// Each field replaces its default as a whole, except that a missing `type` is inherited.
    fn complete(&self, defaults: &Self) -> Result<Evaluation, MissingField> {
        let (default_subject, default_resource) =
            (defaults.subject.as_deref(), defaults.resource.as_deref());
        let subject = self.subject.as_deref().or(default_subject);
        let action = self.action.as_deref().or(defaults.action.as_deref());
        let resource = self.resource.as_deref().or(default_resource);
        let context = self.context.as_ref().or(defaults.context.as_ref());
        let subject = subject.ok_or(MissingField("subject"))?.entity(default_subject)?;
        let action = action.ok_or(MissingField("action"))?;
        let resource = resource.ok_or(MissingField("resource"))?;
        Ok(Evaluation {
            subject,
            action: action.name()?,
            resource: resource.entity(default_resource)?,
            properties: Properties {
                resource: resource.properties.clone(),
                action: action.properties.clone(),
                context: context.map(|context| context.properties.clone()).unwrap_or_default(),
            },
            enforced: context.map(|context| context.enforced).unwrap_or_default(),
        })
    }

    /// The memory that the properties take in addition to their text.
    fn overhead(&self) -> usize {
        self.action.as_ref().map_or(0, |action| overhead(&action.properties))
            + self.resource.as_ref().map_or(0, |resource| overhead(&resource.properties))
            + self.context.as_ref().map_or(0, |context| overhead(&context.properties))
    }
}

impl SubjectFields {
    fn kind(&self, default: Option<&Self>) -> Result<Text, MissingField> {
        self.kind.clone().or_else(|| default?.kind.clone()).ok_or(MissingField("subject.type"))
    }

    fn entity(&self, default: Option<&Self>) -> Result<Entity, MissingField> {
        let kind = self.kind(default)?;
        let id = self.id.clone().ok_or(MissingField("subject.id"))?;
        let lowered = with_lower_case_store_of(&kind, &id).map(|id| Text(id.into()));
        Ok(Entity { kind, id: lowered.unwrap_or(id) })
    }
}

impl ActionFields {
    fn name(&self) -> Result<Text, MissingField> {
        self.name.clone().ok_or(MissingField("action.name"))
    }
}

impl ResourceFields {
    fn kind(&self, default: Option<&Self>) -> Result<Text, MissingField> {
        self.kind.clone().or_else(|| default?.kind.clone()).ok_or(MissingField("resource.type"))
    }

    fn entity(&self, default: Option<&Self>) -> Result<Entity, MissingField> {
        let kind = self.kind(default)?;
        Ok(Entity { kind, id: self.id.clone().ok_or(MissingField("resource.id"))? })
    }
}
