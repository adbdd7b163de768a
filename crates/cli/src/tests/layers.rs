//! The crate's modules use each other in one direction only.

use std::path::Path;

const SOURCES: &str = "src";

fn read_module(path: &Path) -> String {
    let mut text = std::fs::read_to_string(path.with_extension("rs")).unwrap_or_default();
    for entry in std::fs::read_dir(path).into_iter().flatten() {
        text += &read_module(&entry.unwrap().path().with_extension(""));
    }
    text
}

#[test]
fn a_module_uses_only_those_that_are_declared_before_it() {
    let root = read_module(&Path::new(SOURCES).join("lib"));
    let declared = root.lines().filter_map(|line| line.split_once("mod ")?.1.strip_suffix(';'));
    let modules: Vec<&str> = declared.take_while(|name| *name != "testing").collect();
    assert!(modules.len() > 10, "{modules:?}");

    for (index, module) in modules.iter().enumerate() {
        let text = read_module(&Path::new(SOURCES).join(module));
        for later in &modules[index + 1..] {
            let uses = ["::", ";"].iter().any(|end| text.contains(&format!("crate::{later}{end}")));
            assert!(!uses, "`{module}` uses `{later}`");
        }
    }
}
