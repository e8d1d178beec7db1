# dist/site/build adds the directories to this configuration, and the navigation from docs/README.md.
site_name: SluiceMQ
use_directory_urls: false # so that the links work without a web server
theme:
  name: material
  font: false # the theme would download its fonts
  logo: icon.svg
  favicon: icon.svg
  features: [navigation.tabs]
extra: {homepage: index.html}
extra_css: [assets/site.css]
markdown_extensions:
  - sane_lists
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # the same anchors as on GitHub
  - pymdownx.highlight
  - pymdownx.superfences:
      custom_fences:
        # With the class "mermaid", the theme would download its own copy of Mermaid.
        - {name: mermaid, class: diagram, format: !!python/name:pymdownx.superfences.fence_div_format ''}
