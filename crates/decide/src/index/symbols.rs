//! The symbol table of an org: numbers for scopes, sub-modules, privileges and entities, and what
//! each scope includes. Requests name these by text, and the records of people by number.
//!
//! The table is rebuilt when a scope, an entity or the platform's catalogue changes. Scopes and
//! domains keep their numbers, so that most records stay valid. Orgs without scopes or entities of
//! their own share one table.

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_model::ids::{DomainId, EntityId, ModuleId, PrivilegeId, ScopeId};
use bailiwick_model::object::Audience;
use bailiwick_model::permission::{Action, Actions, Permission};
use bailiwick_model::platform::{Platform, PlatformScope, ScopeLevel};
use bailiwick_model::scopes;
use bailiwick_model::state::OrgState;
use foldhash::quality::FixedState;
use hashbrown::HashMap;

use crate::evaluate::people::{CUSTOMER_PII, CUSTOMER_PROFILE};

/// The number of something that doesn't exist, and that nobody can hold.
pub const NOBODY: u32 = u32::MAX;

/// Bits of a key that hold the number. The bits above say what is numbered.
const KIND: u32 = 30;

/// Returns the key for holding a scope.
pub fn scope_key(number: u32) -> u32 {
    number
}

/// Returns the key for holding any scope of a domain.
pub fn domain_key(number: u32) -> u32 {
    2 << KIND | number
}

/// The key for holding any scope that comes from an access control.
pub const CONTROLLED: u32 = 3 << KIND;

/// Returns the key for being a member of a user group.
pub fn membership_key(group: usize) -> u32 {
    (CONTROLLED + 1).saturating_add(number(group))
}

fn permission_key(module: u32, action: Action) -> u32 {
    1 << KIND | module << 3 | action as u32
}

/// The properties of a scope that decisions read.
#[derive(Clone, Debug, Default)]
pub struct ScopeFacts {
    /// Whether the scope covers only its holder's own instances.
    pub own: bool,
    /// Whether the scope only permits reading.
    pub is_read: bool,
    pub domain: u32,
    /// The scopes that it includes directly.
    includes: Box<[u32]>,
    /// For an own scope: the scopes for all instances of the entity that include it (AC-17).
    pub wider: Box<[u32]>,
}

/// The properties of an entity or a navigation node that decisions read.
#[derive(Clone, Debug, Default)]
pub struct EntityFacts {
    /// Whether it is a custom entity of the org.
    pub custom: bool,
    /// Whether it has a navigation node: of a domain, or of a custom entity.
    pub node: bool,
    pub scoped: bool,
    pub read: Box<[u32]>,
    pub manage: Box<[u32]>,
}

/// A sub-module: its number, and what custom sets may grant on it.
#[derive(Clone, Copy, PartialEq, Debug)]
struct ModuleFacts {
    number: u32,
    offered: Actions,
}

/// A scope that is generated for a custom entity.
type GeneratedScope = (EntityId, ScopeLevel, ScopeId);

/// The symbol table of an org.
#[derive(Clone, Debug, Default)]
pub struct SymbolTable {
    /// The numbers of scopes and domains, including removed ones.
    numbers: HashMap<Arc<str>, u32, FixedState>,
    scopes: HashMap<ScopeId, u32, FixedState>,
    /// Other spellings of generated scopes.
    aliases: HashMap<ScopeId, u32, FixedState>,
    facts: Vec<ScopeFacts>,
    domains: HashMap<Box<str>, u32, FixedState>,
    entities: HashMap<Box<str>, EntityFacts, FixedState>,
    modules: HashMap<ModuleId, ModuleFacts, FixedState>,
    privileges: HashMap<PrivilegeId, u32, FixedState>,
    defaults: BTreeMap<Audience, Box<[u32]>>,
    /// The keys for viewing and editing a customer's profile.
    profile: [u32; 2],
    /// The key that unmasks a profile.
    pii: u32,
}

impl SymbolTable {
    /// The names of an org, or those of the platform alone. They keep the numbers that they have in
    /// `old`, unless most of those are unused.
    pub fn new(platform: &Platform, org: Option<&OrgState>, old: &Self) -> Self {
        let mut names = Self::default();
        if old.numbers.len() <= 2 * (old.scopes.len() + old.domains.len()) {
            names.numbers.clone_from(&old.numbers);
        }

        // Scopes refer to each other, so all get their numbers before any is described.
        let generated = org.map(generated_scopes).unwrap_or_default();
        platform.scopes.iter().for_each(|scope| names.number_scope(&scope.id));
        org.into_iter().flat_map(|org| org.scopes.keys()).for_each(|id| names.number_scope(id));
        generated.iter().for_each(|(.., id)| names.number_scope(id));

        // Later entries replace earlier ones with the same number. So the platform's scopes come
        // last and win over the org's own, which win over generated ones.
        let mut facts: BTreeMap<u32, ScopeFacts> = BTreeMap::new();
        names.describe_generated_scopes(&mut facts, &generated);
        if let Some(org) = org {
            names.describe_org_scopes(&mut facts, org);
        }
        names.describe_platform_scopes(&mut facts, platform);
        names.facts = (0..number(names.numbers.len()))
            .map(|at| facts.remove(&at).unwrap_or_default())
            .collect();

        names.add_aliases(&generated);
        names.number_entities(platform, org, &generated);
        names.number_rest(platform, org);
        names
    }

    fn describe_generated_scopes(
        &mut self,
        facts: &mut BTreeMap<u32, ScopeFacts>,
        generated: &[GeneratedScope],
    ) {
        for (entity, level, id) in generated {
            let at_level =
                |level: &ScopeLevel| self.known_scope(scopes::generated(entity, *level)?.as_str());
            let includes = level.implies().iter().filter_map(at_level).collect();
            let wider = level.wider().iter().filter_map(at_level).collect();

            let domain = self.number_domain(entity.as_str());
            let scope = ScopeFacts {
                own: level.is_own(),
                is_read: is_read(*level),
                domain,
                includes,
                wider,
            };
            self.note(facts, id, scope);
        }
    }

    /// An org's own scope includes no other. Its domain is the part of its id before the first dot.
    fn describe_org_scopes(&mut self, facts: &mut BTreeMap<u32, ScopeFacts>, org: &OrgState) {
        for (id, scope) in &org.scopes {
            let domain = self.number_domain(id.as_str().split('.').next().unwrap_or_default());
            self.note(facts, id, ScopeFacts { own: scope.own, domain, ..ScopeFacts::default() });
        }
    }

    fn describe_platform_scopes(
        &mut self,
        facts: &mut BTreeMap<u32, ScopeFacts>,
        platform: &Platform,
    ) {
        let mut by_level: BTreeMap<(&DomainId, &EntityId, ScopeLevel), &ScopeId> = BTreeMap::new();
        for scope in &platform.scopes {
            by_level.entry((&scope.domain, &scope.entity, scope.level)).or_insert(&scope.id);
        }

        // The order is reversed so that the first of two scopes with the same id wins.
        for scope in platform.scopes.iter().rev() {
            let level = scope.level;
            let at_level =
                |level: &ScopeLevel| by_level.get(&(&scope.domain, &scope.entity, *level)).copied();
            let number_of = |id: &ScopeId| self.known_scope(id.as_str());
            let included = level.implies().iter().filter_map(at_level).chain(&scope.implies);
            let includes = included.filter_map(number_of).collect();
            let wider = level.wider().iter().filter_map(at_level).filter_map(number_of).collect();

            let domain = self.number_domain(scope.domain.as_str());
            let described = ScopeFacts {
                own: level.is_own(),
                is_read: is_read(level),
                domain,
                includes,
                wider,
            };
            self.note(facts, &scope.id, described);
        }
    }

    fn add_aliases(&mut self, generated: &[GeneratedScope]) {
        for (id, spelling) in generated.iter().filter_map(|(.., id)| Some((id, alias(id)?))) {
            if let (Some(number), Ok(alias)) = (self.known_scope(id.as_str()), spelling.parse()) {
                self.aliases.insert(alias, number);
            }
        }
    }

    fn intern(&mut self, name: &str) -> u32 {
        let next = number(self.numbers.len());
        *self.numbers.entry(name.into()).or_insert(next)
    }

    fn number_scope(&mut self, id: &ScopeId) {
        let number = self.intern(id.as_str());
        self.scopes.insert(id.clone(), number);
    }

    fn number_domain(&mut self, name: &str) -> u32 {
        let number = self.intern(name);
        *self.domains.entry(name.into()).or_insert(number)
    }

    fn note(&self, facts: &mut BTreeMap<u32, ScopeFacts>, id: &ScopeId, scope: ScopeFacts) {
        if let Some(number) = self.known_scope(id.as_str()) {
            facts.insert(number, scope);
        }
    }

    fn number_entities(
        &mut self,
        platform: &Platform,
        org: Option<&OrgState>,
        generated: &[GeneratedScope],
    ) {
        // A custom entity replaces the platform's entity of the same id.
        let mut levels: BTreeMap<&str, Vec<(ScopeLevel, &ScopeId)>> = BTreeMap::new();
        for PlatformScope { id, entity, level, .. } in &platform.scopes {
            levels.entry(entity.as_str()).or_default().push((*level, id));
        }
        let custom = |entity: &str| org.is_some_and(|org| org.entities.contains_key(entity));
        levels.retain(|entity, _| !custom(entity));
        for (entity, level, id) in generated {
            levels.entry(entity.as_str()).or_default().push((*level, id));
        }

        let scopes_at = |levels: &[(ScopeLevel, &ScopeId)], wanted: [ScopeLevel; 2]| {
            levels
                .iter()
                .filter(|(level, _)| wanted.contains(level))
                .filter_map(|(_, id)| self.known_scope(id.as_str()))
                .collect()
        };
        let mut entities: HashMap<Box<str>, EntityFacts, FixedState> = HashMap::default();
        for (entity, levels) in &levels {
            let read = scopes_at(levels, [ScopeLevel::Read, ScopeLevel::ReadOwn]);
            let manage = scopes_at(levels, [ScopeLevel::Manage, ScopeLevel::ManageOwn]);
            entities.insert(
                (*entity).into(),
                EntityFacts { scoped: true, read, manage, ..EntityFacts::default() },
            );
        }

        // Custom entities and the platform's domains have navigation nodes.
        for entity in org.into_iter().flat_map(|org| org.entities.keys()) {
            let facts = entities.entry(entity.as_str().into()).or_default();
            facts.custom = true;
            facts.node = true;
        }
        for domain in &platform.domains {
            entities.entry(domain.id.as_str().into()).or_default().node = true;
        }
        self.entities = entities;
    }

    /// Numbers sub-modules and privileges, and finds the keys for masking and the default scopes.
    fn number_rest(&mut self, platform: &Platform, org: Option<&OrgState>) {
        let modules = org.map_or_else(|| platform.modules.clone(), |org| org.modules(platform));
        for (at, module) in modules.iter().enumerate() {
            self.modules
                .entry(module.id.clone())
                .or_insert(ModuleFacts { number: number(at), offered: module.offered });
        }
        for (at, privilege) in platform.privileges.iter().enumerate() {
            self.privileges.entry(privilege.id.clone()).or_insert(number(at));
        }

        self.profile =
            [Action::View, Action::Edit].map(|action| self.permission(CUSTOMER_PROFILE, action));
        self.pii = self.permission(CUSTOMER_PII, Action::View);

        for audience in [Audience::Employee, Audience::Customer] {
            self.defaults.insert(audience, self.closure(platform.defaults_of(audience)).into());
        }
    }

    /// Returns the number of a scope by its canonical name.
    pub fn known_scope(&self, id: &str) -> Option<u32> {
        self.scopes.get(id).copied()
    }

    /// Returns the number of a scope by any of its spellings.
    pub fn asked_scope(&self, id: &str) -> Option<u32> {
        match self.aliases.get(id) {
            Some(number) => Some(*number),
            None => self.known_scope(id),
        }
    }

    /// Returns the properties of a scope.
    pub fn scope(&self, number: u32) -> Option<&ScopeFacts> {
        self.facts.get(number as usize)
    }

    /// Returns the properties of an entity or a navigation node.
    pub fn entity(&self, id: &str) -> Option<&EntityFacts> {
        self.entities.get(id)
    }

    /// Returns the number of a domain, if any scope belongs to it.
    pub fn domain(&self, id: &str) -> Option<u32> {
        self.domains.get(id).copied()
    }

    /// Whether the catalogue has a sub-module.
    pub fn has_module(&self, id: &str) -> bool {
        self.modules.contains_key(id)
    }

    /// Whether both tables have the same sub-modules, with the same numbers.
    pub fn has_modules_of(&self, other: &Self) -> bool {
        self.modules == other.modules
    }

    /// Returns the key for holding a permission.
    pub fn permission(&self, module: &str, action: Action) -> u32 {
        self.modules.get(module).map_or(NOBODY, |module| permission_key(module.number, action))
    }

    pub fn permission_of(&self, permission: &Permission) -> u32 {
        self.permission(permission.module.as_str(), permission.action)
    }

    /// What custom sets may grant on a sub-module.
    pub fn offered(&self, module: &str) -> Actions {
        self.modules.get(module).map_or(Actions::empty(), |module| module.offered)
    }

    /// If this permission shows customers masked, returns the permission that unmasks them.
    pub fn unmasked_by(&self, permission: u32) -> Option<u32> {
        (permission != NOBODY && self.profile.contains(&permission)).then_some(self.pii)
    }

    pub fn privilege(&self, id: &PrivilegeId) -> Option<u32> {
        self.privileges.get(id).copied()
    }

    /// The default scopes of an audience, with all that they include.
    pub fn defaults_of(&self, audience: Audience) -> &[u32] {
        self.defaults.get(&audience).map_or(&[], |scopes| scopes)
    }

    /// Returns the numbers of scopes and of all that they include, sorted. Unknown scopes are left
    /// out.
    pub fn closure<'a>(&self, held: impl IntoIterator<Item = &'a ScopeId>) -> Vec<u32> {
        let mut fresh: Vec<u32> =
            held.into_iter().filter_map(|id| self.asked_scope(id.as_str())).collect();
        let mut seen = vec![false; self.facts.len()];
        let mut all = Vec::new();
        while let Some(next) = fresh.pop() {
            let Some(seen) = seen.get_mut(next as usize) else { continue };
            if !std::mem::replace(seen, true) {
                all.push(next);
                fresh.extend(self.scope(next).map_or(&[][..], |scope| &scope.includes));
            }
        }
        all.sort_unstable();
        all
    }
}

fn generated_scopes(org: &OrgState) -> Vec<GeneratedScope> {
    let of_entity = |entity: &EntityId| {
        ScopeLevel::ALL
            .map(|level| Some((entity.clone(), level, scopes::generated(entity, level)?)))
    };
    org.entities.keys().flat_map(of_entity).flatten().collect()
}

/// The other spelling of a generated scope.
fn alias(id: &ScopeId) -> Option<String> {
    [("_readOwn", "_read_own"), ("_manageOwn", "_manage_own")]
        .into_iter()
        .find_map(|(proper, alias)| Some(format!("{}{alias}", id.as_str().strip_suffix(proper)?)))
}

fn is_read(level: ScopeLevel) -> bool {
    matches!(level, ScopeLevel::Read | ScopeLevel::ReadOwn)
}

fn number(at: usize) -> u32 {
    u32::try_from(at).unwrap_or(NOBODY)
}
