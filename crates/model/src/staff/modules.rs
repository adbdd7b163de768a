//! The sub-modules that an organisation adds to the platform's, for its own back office.

use std::collections::BTreeMap;

use crate::ids::{ModuleId, ObjectId};
use crate::object::{AttachmentKind, AttachmentValue};
use crate::permission::Actions;
use crate::platform::{Module, Platform};
use crate::state::OrgState;

/// The actions that permission sets may grant on each sub-module.
pub type CustomModules = BTreeMap<ModuleId, Actions>;

impl OrgState {
    pub fn custom_modules(&self) -> &CustomModules {
        static NONE: CustomModules = CustomModules::new();
        let target = ObjectId::Org(self.org.org.clone());
        match self.attachments.get(&target, AttachmentKind::Modules).map(|it| &it.value) {
            Some(AttachmentValue::Modules(modules)) => modules,
            _none => &NONE,
        }
    }

    /// What custom permission sets may grant on a sub-module. `None` if it does not exist.
    pub fn offered(&self, platform: &Platform, module: &str) -> Option<Actions> {
        let own = || self.custom_modules().get(module).copied();
        platform.module(module).map(|module| module.offered).or_else(own)
    }

    /// All sub-modules, in the order of their IDs. If the platform gains one of the organisation's
    /// IDs, the platform's applies.
    pub fn modules(&self, platform: &Platform) -> Vec<Module> {
        let own =
            self.custom_modules().iter().filter(|(id, _)| platform.module(id.as_str()).is_none());
        let own = own.map(|(id, offered)| Module { id: id.clone(), offered: *offered });
        let mut all: Vec<Module> = platform.modules.iter().cloned().chain(own).collect();
        all.sort_by(|a, b| a.id.cmp(&b.id));
        all
    }
}
