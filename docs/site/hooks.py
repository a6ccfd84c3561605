"""Fits the manual's Markdown, which is written to be read in the repository, to MkDocs."""
import logging
import os
import re
import shutil
from pathlib import Path

from mkdocs.structure.files import File, Files

DOCS = Path(__file__).resolve().parent.parent
ROOT = DOCS.parent
THEME_LICENCE = Path("/usr/share/doc/mkdocs-material/copyright")
LINK = re.compile(r"\[([^\]]*)\]\((?!\w+:)([^)#\s]+)(#[^)\s]*)?\)")
# Pages outside docs/ that the site has too, with their names there.
OUTSIDE = {
    ROOT / "README.md": "about.md",
    ROOT / "CHANGELOG.md": "changelog.md",
    ROOT / "CONTRIBUTING.md": "contributing.md",
    ROOT / "node/daemon/api/README.md": "reference/api.md",
}


def name_in_site(path):
    """Returns None for what only the repository has. A folder stands for its first page."""
    if path in OUTSIDE:
        return OUTSIDE[path]
    if path.is_dir():
        path = min(path.glob("*.md"), default=ROOT)
    return str(path.relative_to(DOCS)) if DOCS in path.parents else None


def on_config(config):
    """The navigation follows the first column of the tables in docs/README.md."""
    config["nav"] = [{"Contents": "README.md"}, {"About Shoal": "about.md"}]
    for line in (DOCS / "README.md").read_text(encoding="utf-8").splitlines():
        if re.match("##+ ", line):
            heading, section = line.lstrip("# "), []
        elif line.startswith("| ["):
            if not section:
                config["nav"].append({heading: section})
            for title, target, _ in LINK.findall(line.split("|")[1]):
                path = (DOCS / target).resolve()
                pages = [name_in_site(page) for page in sorted(path.glob("*.md"))]
                section.append({title[0].upper() + title[1:]: pages or name_in_site(path)})
    return config


def on_files(files, config):
    files = Files([file for file in files if not file.src_uri.startswith("site/") or file.is_css()])
    for path, name in OUTSIDE.items():
        file = File(name, config["docs_dir"], config["site_dir"], config["use_directory_urls"])
        file.abs_src_path = str(path)
        files.append(file)
    return files


def on_page_markdown(markdown, page, **_):
    def relink(link):
        path = (Path(page.file.abs_src_path).parent / link[2]).resolve()
        if not path.exists():
            return link[0]  # MkDocs reports it
        name = name_in_site(path)
        if name is None:
            return f"{link[1]} (`{path.relative_to(ROOT)}` in the sources)"
        return f"[{link[1]}]({os.path.relpath(name, Path(page.file.src_uri).parent)}{link[3] or ''})"

    return LINK.sub(relink, markdown)


def on_post_build(config):
    site = Path(config["site_dir"]).resolve()
    for unused in [*site.glob("assets/**/*.map"), *site.glob("assets/javascripts/lunr/**/*.js")]:
        unused.unlink()  # for debuggers, and for a search in other languages
    if THEME_LICENCE.exists():
        shutil.copy(THEME_LICENCE, site / "assets")
    # MkDocs checks no anchors, and spells some otherwise than a repository's viewer does.
    pages = {path: path.read_text(encoding="utf-8") for path in site.rglob("*.html")}
    for path, html in pages.items():
        for target, anchor in set(re.findall(r'href="([^":#]*)#([^"]+)"', html)):
            if f'id="{anchor}"' not in pages.get((path.parent / (target or path.name)).resolve(), ""):
                logging.getLogger("mkdocs").warning("%s: no heading %s#%s", path.relative_to(site), target, anchor)
