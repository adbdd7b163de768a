//! Reads YAML and JSON files, from a path, a pipe or standard input.

use std::path::Path;

use bailiwick_admin::yaml::{FILE_BYTES_MAX, YamlError};

use crate::args::{
    ActionsVerb, Apply, CatalogueVerb, ClusterVerb, ControlVerb, Diff, EntityVerb, Lint, LintVerb,
    PolicyVerb, Subcommand,
};
use crate::exit::CliError;
use crate::input::{file_error, is_stdin, read_at_most};

/// Reads a whole file, or standard input if the path is `-`. Stops at the size limit, since a pipe
/// may never end.
pub(crate) fn read_document(path: &Path) -> Result<Vec<u8>, CliError> {
    let too_large = || file_error(path, YamlError::TooLarge { limit: FILE_BYTES_MAX });
    if !is_stdin(path) {
        match std::fs::metadata(path) {
            Ok(file) if file.len() > FILE_BYTES_MAX as u64 => return Err(too_large()),
            // A shell passes on a pattern that matches nothing.
            Err(_) if path.to_string_lossy().contains(['*', '?']) => {
                let message = "the pattern matches no file, or the shell did not expand it";
                return Err(file_error(path, message));
            }
            _ => {}
        }
    }
    let bytes = read_at_most(path, FILE_BYTES_MAX + 1)?;
    if bytes.len() > FILE_BYTES_MAX { Err(too_large()) } else { Ok(bytes) }
}

/// Whether a subcommand would read a document from standard input, which the console uses itself.
pub(crate) fn reads_stdin(subcommand: &Subcommand) -> bool {
    let assumes_stdin = |lines: &[String]| {
        let mut words = lines.iter().filter_map(|line| shell_words::split(line).ok()).flatten();
        words.any(|word| word == "-")
    };
    match subcommand {
        Subcommand::Policy(
            PolicyVerb::Apply(Apply { file, .. })
            | PolicyVerb::Diff(Diff { file: Some(file), .. })
            | PolicyVerb::Lint(Lint { what: Some(LintVerb::Policy { file }), .. }),
        )
        | Subcommand::Cluster(ClusterVerb::Catalogue(CatalogueVerb::Apply { file }))
        | Subcommand::AccessControl(ControlVerb::Entity(EntityVerb::Actions(ActionsVerb::Set {
            file: Some(file),
            ..
        }))) => is_stdin(file),
        Subcommand::Policy(PolicyVerb::Test(args)) => {
            args.files.iter().any(|file| is_stdin(file)) || assumes_stdin(&args.given)
        }
        Subcommand::Explain(question) => assumes_stdin(&question.given),
        _ => false,
    }
}

/// Like [`read_document`], but `-` is an ordinary name.
pub(crate) fn read_named_document(path: &Path) -> Result<Vec<u8>, CliError> {
    read_document(if is_stdin(path) { Path::new("./-") } else { path })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endless_input_is_read_only_up_to_the_limit() {
        let error = read_document(Path::new("/dev/zero")).unwrap_err().to_string();
        assert!(error.contains("larger than the limit of 256 MiB"), "{error}");
    }
}
