executable('step', 'step.c', dependencies: [trace_file_dep, driver_dep])
