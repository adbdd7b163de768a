//! Man pages: one for a program, and one for each subcommand, such as `bailiwick-user-create(1)`.

use std::fs;
use std::io;
use std::path::Path;

use clap::Command;
use clap_mangen::Man;
use clap_mangen::roff::{Roff, bold, roman};

/// Writes the pages into a directory, which is created if needed. Existing pages are replaced.
pub fn write_pages(program: Command, dir: &Path) -> io::Result<()> {
    let mut program = program.disable_help_subcommand(true);
    program.build();
    fs::create_dir_all(dir).map_err(|error| cannot_write(dir, &error))?;
    let mut pending = vec![(program.clone(), None)];
    while let Some((command, parent)) = pending.pop() {
        let name = command.get_display_name().unwrap_or(command.get_name()).to_owned();
        let children = command.get_subcommands().filter(|child| !child.is_hide_set());
        pending.extend(children.map(|child| (child.clone(), Some(name.clone()))));
        let page = render(&program, command, parent.as_deref())?;
        let path = dir.join(format!("{name}.1"));
        fs::write(&path, page).map_err(|error| cannot_write(&path, &error))?;
    }
    Ok(())
}

fn cannot_write(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("cannot write `{}`: {error}", path.display()))
}

/// Renders one page. `parent` is the name of the page above it, unless this is the program's own.
fn render(program: &Command, command: Command, parent: Option<&str>) -> io::Result<Vec<u8>> {
    // Global options are described once, on the program's page.
    let command = command.mut_args(|option| {
        let is_inherited = parent.is_some()
            && option.is_global_set()
            && program.get_arguments().any(|global| global.get_id() == option.get_id());
        if is_inherited { option.hide(true) } else { option }
    });
    let has_subcommands = command.get_subcommands().any(|child| !child.is_hide_set());
    let notes = command.get_after_long_help().or(command.get_after_help()).map(ToString::to_string);
    // An empty date must be quoted, or the fields after it would shift.
    let man = Man::new(command)
        .date("\"\"")
        .source(format!("Bailiwick {}", program.get_version().unwrap_or_default()))
        .manual("Bailiwick Manual");

    let mut page = Vec::new();
    man.render_title(&mut page)?;
    // Hyphenation and justification would garble flags and paths.
    Roff::new().control("nh", []).control("ad", ["l"]).to_writer(&mut page)?;
    man.render_name_section(&mut page)?;
    man.render_synopsis_section(&mut page)?;
    man.render_description_section(&mut page)?;
    man.render_options_section(&mut page)?;
    if has_subcommands {
        man.render_subcommands_section(&mut page)?;
    }
    if let Some(notes) = notes {
        preformatted(&notes).to_writer(&mut page)?;
    }
    if let Some(parent) = parent {
        see_also(program.get_name(), parent).to_writer(&mut page)?;
    }
    Ok(page)
}

/// The text after the help, with its line breaks. clap_mangen would join the lines of an example.
fn preformatted(notes: &str) -> Roff {
    let mut roff = Roff::new();
    roff.control("SH", ["USAGE"]).control("nf", []);
    for line in notes.lines() {
        roff.text([roman(line)]);
    }
    roff.control("fi", []);
    roff
}

fn see_also(program: &str, parent: &str) -> Roff {
    let mut line = Vec::new();
    if parent != program {
        line.extend([bold(parent), roman("(1), and ")]);
    }
    line.extend([bold(program), roman("(1) for the options that every command accepts.")]);
    let mut roff = Roff::new();
    roff.control("SH", ["SEE ALSO"]).text(line);
    roff
}

#[cfg(test)]
mod tests {
    use clap::Arg;

    use super::*;

    fn program() -> Command {
        let create = Command::new("create")
            .arg(Arg::new("email").long("email").env("TOOL_EMAIL"))
            .after_help("Examples:\n  tool user create ada\n  tool user create bob");
        let user = Command::new("user").subcommand(create);
        Command::new("tool")
            .version("1.2.3")
            .arg(Arg::new("profile").long("profile").global(true))
            .subcommand(user)
            .subcommand(Command::new("internal").hide(true))
    }

    #[test]
    fn each_visible_command_has_one_page() {
        let dir = tempfile::tempdir().unwrap();
        write_pages(program(), dir.path()).unwrap();
        let mut names: Vec<_> =
            fs::read_dir(dir.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
        names.sort();
        assert_eq!(names, ["tool-user-create.1", "tool-user.1", "tool.1"]);
    }

    #[test]
    fn a_page_has_its_own_options_and_examples() {
        let dir = tempfile::tempdir().unwrap();
        write_pages(program(), dir.path()).unwrap();
        let read = |name: &str| fs::read_to_string(dir.path().join(name)).unwrap();
        let page = read("tool-user-create.1");
        assert!(page.contains("TOOL_EMAIL") && !page.contains("profile"), "{page}");
        assert!(page.contains(".nf\nExamples:\n  tool user create ada\n"), "{page}");
        assert!(read("tool.1").contains("profile"));
    }

    #[test]
    fn an_error_names_the_path() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let error = write_pages(program(), file.path()).unwrap_err().to_string();
        assert!(error.starts_with(&format!("cannot write `{}`", file.path().display())), "{error}");
    }
}
