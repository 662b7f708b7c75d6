executable('dump-options', 'dump_options.c', dependencies: [conf_dep, dep_jansson])
